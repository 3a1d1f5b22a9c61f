#include "broker/tools/client/log_dirs.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/call.h"

namespace synod::kafka {

absl::StatusOr<LogDirUsage> DescribeLogDirs(KafkaConnection& connection) {
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, broker::protocol::DescribeLogDirsRequest(), 4));
  if (response.HasError()) return absl::FailedPreconditionError("no valid response");
  LogDirUsage usage;
  for (const auto& directory : response.results) {
    usage.free_bytes = directory.usable_bytes;
    for (const auto& topic : directory.topics) {
      for (const auto& partition : topic.partitions)
        usage.sizes[{topic.name, partition.partition_index}] = std::max<int64_t>(partition.partition_size, 0);
    }
  }
  return usage;
}

absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, const KafkaSecurity& security,
                                            absl::Duration timeout) {
  const auto connection = KafkaConnection::Open(address, security, timeout);
  auto usage = connection.ok() ? DescribeLogDirs(**connection) : connection.status();
  if (!usage.ok()) return absl::UnavailableError(absl::StrCat(address, ": ", usage.status().message()));
  return usage;
}

}  // namespace synod::kafka
