#include "broker/tools/client/log_dirs.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/call.h"

namespace synod::kafka {

const LogDir* LogDirUsage::Holding(const broker::TopicPartition& name) const {
  for (const LogDir& directory : directories) {
    if (directory.replicas.contains(name)) return &directory;
  }
  return nullptr;
}

absl::StatusOr<LogDirUsage> DescribeLogDirs(KafkaConnection& connection) {
  SYNOD_ASSIGN_OR_RETURN(const auto response,
                         Call(connection, broker::protocol::DescribeLogDirsRequest(), {.max_bytes = 64 << 20}));
  if (response.error_code != 0) return Refusal("cannot describe the log directories", response.error_code);
  LogDirUsage usage;
  for (const auto& result : response.results) {
    LogDir& directory = usage.directories.emplace_back(LogDir{result.log_dir, result.usable_bytes, result.total_bytes});
    directory.offline = result.error_code != 0;
    directory.cordoned = result.is_cordoned;
    directory.scrub_age_ms = result.scrub_age_ms;
    directory.repairs = result.repairs;
    for (const auto& topic : result.topics) {
      for (const auto& partition : topic.partitions) {
        ReplicaSizes& sizes = partition.is_future_key ? directory.incoming : directory.replicas;
        sizes[{topic.name, partition.partition_index}] = std::max<int64_t>(partition.partition_size, 0);
        if (partition.catching_up || !partition.stall.empty())
          usage.stalls[{topic.name, partition.partition_index}] = partition.stall;
      }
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

absl::Status AlterReplicaLogDirs(KafkaConnection& connection, const LogDirMoves& moves) {
  std::map<std::string, std::map<std::string, std::vector<int32_t>>> by_path;
  for (const auto& [name, path] : moves) by_path[path][name.topic].push_back(name.partition);
  broker::protocol::AlterReplicaLogDirsRequest request;
  for (const auto& [path, topics] : by_path) {
    request.dirs.emplace_back().path = path;
    for (const auto& [topic, partitions] : topics) request.dirs.back().topics.push_back({topic, partitions});
  }
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  for (const auto& topic : response.results) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0)
        return Refusal(absl::StrCat("cannot move ", topic.topic_name, "/", partition.partition_index),
                       partition.error_code);
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::kafka
