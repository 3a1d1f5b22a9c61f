// Writes the primitives of base/bytes.h into a string that is allocated once for a command with at most one value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/base/varint.h"

namespace synod::statemachine {

// Small fields are gathered in a buffer inside the object. A large one goes straight to the string, with room for the
// fields after it, so that it is not copied again when they follow. Not thread-safe.
class CommandWriter {
 public:
  static constexpr size_t kBufferBytes = 512;

  CommandWriter() = default;
  CommandWriter(const CommandWriter&) = delete;
  CommandWriter& operator=(const CommandWriter&) = delete;

  void U8(uint8_t v) { Fixed(v); }
  void U64(uint64_t v) { Fixed(v); }
  void Bool(bool v) { U8(v ? 1 : 0); }
  void Varint(uint64_t v) { end_ = PutVarint(Room(kVarintBytesMax), v); }
  void SignedVarint(int64_t v) { Varint(ZigZag(v)); }
  void Blob(std::string_view v) {
    Varint(v.size());
    Append(v);
  }
  void Append(std::string_view v) {
    if (v.size() <= kBufferBytes - buffered()) {
      end_ += v.copy(end_, v.size());
      return;
    }
    const size_t needed = out_.size() + buffered() + v.size();
    if (needed > out_.capacity()) out_.reserve(needed + kTrailingBytes);
    Flush();
    out_.append(v);
  }
  std::string Take() {
    Flush();
    return std::move(out_);
  }

 private:
  static constexpr size_t kTrailingBytes = 128;

  size_t buffered() const { return static_cast<size_t>(end_ - buffer_); }
  void Fixed(auto v) {
    char* const at = Room(sizeof v);
    std::memcpy(at, &v, sizeof v);
    end_ = at + sizeof v;
  }
  char* Room(size_t bytes) {
    if (kBufferBytes - buffered() < bytes) Flush();
    return end_;
  }
  void Flush() {
    out_.append(buffer_, buffered());
    end_ = buffer_;
  }

  std::string out_;
  char buffer_[kBufferBytes];
  char* end_ = buffer_;
};

}  // namespace synod::statemachine
