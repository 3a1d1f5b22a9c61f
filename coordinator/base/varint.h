// The varint of base/bytes.h, for encoders that know that their buffer has room.
#pragma once

#include <cstddef>
#include <cstdint>

namespace synod {

inline constexpr size_t kVarintBytesMax = 10;

inline size_t VarintSize(uint64_t v) {
  size_t n = 1;
  for (; v >= 0x80; v >>= 7) ++n;
  return n;
}

// Returns the end of what it wrote. REQUIRES room for VarintSize(v) bytes.
inline char* PutVarint(char* p, uint64_t v) {
  for (; v >= 0x80; v >>= 7) *p++ = static_cast<char>(v | 0x80);
  *p++ = static_cast<char>(v);
  return p;
}

inline uint64_t ZigZag(int64_t v) { return (static_cast<uint64_t>(v) << 1) ^ static_cast<uint64_t>(v >> 63); }

}  // namespace synod
