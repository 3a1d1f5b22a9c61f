#include "broker/tools/client/log_dirs.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/fields.h"

namespace synod::kafka {
namespace {

constexpr uint16_t kDescribeLogDirsKey = 35;
// Version 4: no header tags, all topics (null), no tags.
constexpr std::string_view kLogDirsRequest("\0\0\0", 3);

bool ParseLogDirs(std::string_view response, LogDirUsage* usage) {
  FieldReader in(response);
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

absl::StatusOr<LogDirUsage> DescribeLogDirs(KafkaConnection& connection) {
  const absl::StatusOr<std::string> response = connection.Call(kDescribeLogDirsKey, 4, kLogDirsRequest);
  if (!response.ok()) return response.status();
  LogDirUsage usage;
  if (ParseLogDirs(*response, &usage)) return usage;
  return absl::FailedPreconditionError("no valid response");
}

absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, const KafkaSecurity& security,
                                            absl::Duration timeout) {
  const auto connection = KafkaConnection::Open(address, security, timeout);
  auto usage = connection.ok() ? DescribeLogDirs(**connection) : connection.status();
  if (!usage.ok()) return absl::UnavailableError(absl::StrCat(address, ": ", usage.status().message()));
  return usage;
}

}  // namespace synod::kafka
