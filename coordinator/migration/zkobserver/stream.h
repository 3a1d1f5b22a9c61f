// A connection to a ZooKeeper server, and the big-endian integers of its protocols.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace synod::zkobserver {

// Blocking. Aborted: the other side has closed it. DeadlineExceeded: the other side is silent.
class Stream {
 public:
  virtual ~Stream() = default;
  // Reads exactly `size` bytes.
  virtual absl::Status Read(char* buffer, size_t size) = 0;
  virtual absl::Status Write(std::string_view bytes) = 0;
};

inline std::string Int(int32_t value) {
  const uint32_t swapped = __builtin_bswap32(static_cast<uint32_t>(value));
  return {reinterpret_cast<const char*>(&swapped), sizeof swapped};
}
inline std::string Long(int64_t value) {
  return Int(static_cast<int32_t>(value >> 32)) + Int(static_cast<int32_t>(value));
}
inline int32_t IntAt(const char* bytes) {
  uint32_t value = 0;
  for (int i = 0; i < 4; ++i) value = value << 8 | static_cast<uint8_t>(bytes[i]);
  return static_cast<int32_t>(value);
}
inline int64_t LongAt(const char* bytes) {
  return int64_t{IntAt(bytes)} << 32 | static_cast<uint32_t>(IntAt(bytes + 4));
}

}  // namespace synod::zkobserver
