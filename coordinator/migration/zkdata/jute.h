// ZooKeeper's encoding, for files and streams: big-endian integers, and buffers behind a length that is -1 for null.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/access/acl.h"

namespace synod::zkdata {

// Adler-32, continued from `so_far`.
uint32_t Adler32(std::string_view bytes, uint32_t so_far = 1);

// Reads from memory or from a stream. The first failure is final: later reads return zeros and empty views, so a parser
// checks ok() once per record. Memory grows with the bytes that arrive, never with a length that they claim. A view is
// valid until the next call. Not thread-safe.
class JuteReader {
 public:
  // Puts at most `room` bytes into `buffer` and returns how many; 0 is the end. The parser waits for `needed` of them.
  using Source = std::function<absl::StatusOr<size_t>(char* buffer, size_t needed, size_t room)>;
  // Far above any jute.maxbuffer, which does not limit a closeSession.
  static constexpr int32_t kMaxLength = 1 << 30;

  explicit JuteReader(std::string_view bytes) : window_(bytes) {}
  // Only with `checksummed` is Checksum() available.
  JuteReader(Source source, bool checksummed) : source_(std::move(source)), checksummed_(checksummed) {}
  JuteReader(const JuteReader&) = delete;
  JuteReader& operator=(const JuteReader&) = delete;

  // The next `size` bytes, or fewer at the end, without consuming them.
  std::string_view Peek(size_t size) {
    if (window_.size() - used_ < size) Fill(size);
    return window_.substr(used_, size);
  }
  std::string_view Take(size_t size) {
    const std::string_view bytes = Peek(size);
    if (bytes.size() < size) {
      Fail("the data ends too early");
      return {};
    }
    used_ += size;
    return bytes;
  }
  bool Bool() { return Number(1) != 0; }
  int32_t Int() { return static_cast<int32_t>(Number(4)); }
  int64_t Long() { return static_cast<int64_t>(Number(8)); }
  // Of a buffer or a vector; -1 is null.
  int32_t Length();
  std::optional<std::string> Buffer();
  // Null reads as empty.
  std::string_view Text();
  // Null reads as world:anyone with all permissions, as in ZooKeeper.
  access::Acl Acl();
  // The root, which has two spellings, reads as "/". Only the shape is checked, because the characters that ZooKeeper
  // allows depend on its version.
  std::string Path();

  // Adler-32 of all that was consumed.
  uint32_t Checksum();
  uint64_t offset() const { return start_ + used_; }
  bool ok() const { return status_.ok(); }
  // DataLoss with the offset, or the source's error.
  const absl::Status& status() const { return status_; }
  void Fail(std::string_view problem) { FailAt(offset(), problem); }
  void FailAt(uint64_t offset, std::string_view problem);

 private:
  uint64_t Number(size_t size) {
    uint64_t value = 0;
    for (const char byte : Take(size)) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }
  void Fill(size_t size);
  void Stop(absl::Status status);

  Source source_;
  bool checksummed_ = false;
  std::string buffer_;
  std::string_view window_;  // the bytes at hand
  uint64_t start_ = 0;       // the window's offset in the stream
  size_t used_ = 0;          // of the window
  size_t summed_ = 0;        // of the window, in checksum_
  uint32_t checksum_ = 1;
  absl::Status status_;
};

// Appends to a string that it owns.
class JuteWriter {
 public:
  JuteWriter& Bool(bool value) { return Number(value ? 1 : 0, 1); }
  JuteWriter& Int(int32_t value) { return Number(static_cast<uint32_t>(value), 4); }
  JuteWriter& Long(int64_t value) { return Number(static_cast<uint64_t>(value), 8); }
  JuteWriter& Raw(std::string_view bytes);
  JuteWriter& Text(std::string_view text);
  JuteWriter& Buffer(const std::optional<std::string>& data);
  JuteWriter& Acl(const access::Acl& acl);
  const std::string& bytes() const { return bytes_; }
  void Clear() { bytes_.clear(); }

 private:
  JuteWriter& Number(uint64_t value, size_t size);

  std::string bytes_;
};

// world:anyone with all permissions.
access::Acl OpenAcl();

}  // namespace synod::zkdata
