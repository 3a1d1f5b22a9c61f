#include "coordinator/cli/kafka_log_dirs.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/kafka_connection.h"

namespace synod::cli {
namespace {

constexpr uint16_t kDescribeLogDirsKey = 35;
// Version 4: no header tags, all topics (null), no tags.
constexpr std::string_view kLogDirsRequest("\0\0\0", 3);

// Reads the fields of a flexible Kafka message. Past the end, it returns zeros and ok() is false.
class KafkaFieldReader {
 public:
  explicit KafkaFieldReader(std::string_view bytes) : rest_(bytes) {}
  bool ok() const { return ok_; }

  std::string_view Bytes(uint64_t count) {
    ok_ = ok_ && count <= rest_.size();
    const std::string_view bytes = rest_.substr(0, ok_ ? count : 0);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  int64_t Integer(size_t width) {
    uint64_t value = 0;
    for (const char byte : Bytes(width)) value = value << 8 | static_cast<uint8_t>(byte);
    return static_cast<int64_t>(value);
  }
  // Of a compact array or string.
  uint64_t Length() { return std::max<uint64_t>(Varint(), 1) - 1; }
  void SkipTags() {
    for (uint64_t tags = Varint(); ok_ && tags > 0; --tags) {
      Varint();
      Bytes(Varint());
    }
  }

 private:
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      const auto byte = static_cast<uint64_t>(Integer(1));
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  }

  std::string_view rest_;
  bool ok_ = true;
};

bool ParseLogDirs(std::string_view response, LogDirUsage* usage) {
  KafkaFieldReader in(response);
  in.SkipTags();
  in.Bytes(4);  // throttle time
  if (in.Integer(2) != 0) return false;
  for (uint64_t directories = in.Length(); in.ok() && directories > 0; --directories) {
    if (in.Integer(2) != 0) return false;
    in.Bytes(in.Length());  // path
    for (uint64_t topics = in.Length(); in.ok() && topics > 0; --topics) {
      const std::string topic(in.Bytes(in.Length()));
      for (uint64_t partitions = in.Length(); in.ok() && partitions > 0; --partitions) {
        const auto partition = static_cast<int32_t>(in.Integer(4));
        usage->sizes[{topic, partition}] = std::max<int64_t>(in.Integer(8), 0);
        in.Bytes(9);  // offset lag, is future
        in.SkipTags();
      }
      in.SkipTags();
    }
    in.Bytes(8);  // total bytes
    usage->free_bytes = in.Integer(8);
    in.SkipTags();
  }
  return in.ok();
}

}  // namespace

absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, const KafkaSecurity& security,
                                            absl::Duration timeout) {
  const auto connection = KafkaConnection::Open(address, security, timeout);
  const absl::StatusOr<std::string> response =
      connection.ok() ? (*connection)->Call(kDescribeLogDirsKey, 4, kLogDirsRequest) : connection.status();
  if (!response.ok()) return absl::UnavailableError(absl::StrCat(address, ": ", response.status().message()));
  LogDirUsage usage;
  if (ParseLogDirs(*response, &usage)) return usage;
  return absl::UnavailableError(absl::StrCat("no valid response from ", address));
}

}  // namespace synod::cli
