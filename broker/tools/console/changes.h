// The requests by which the console changes topics and groups. Each is sent at most once.
//
// Errors, besides those of Cluster::FindTopic: InvalidArgument, PermissionDenied or AlreadyExists (the topic, or a
// member of the group) if it was refused; Unavailable if it was not sent; DeadlineExceeded if the outcome is unknown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/tools/console/cluster.h"
#include "broker/tools/console/groups.h"

namespace synod::console::topics {

using kafka::SettingChanges;

// -1 stands for the brokers' default.
absl::Status CreateTopic(Cluster& cluster, const std::string& name, int32_t partitions, int16_t replication_factor,
                         const SettingChanges& settings);
absl::Status AlterTopicSettings(Cluster& cluster, const std::string& name, const SettingChanges& settings);
// The group must exist, and have no members.
absl::Status CommitOffsets(Cluster& cluster, Groups& groups, const std::string& group, const Offsets& offsets);

struct NewRecord {
  std::optional<std::string> key, value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
};
struct RecordPosition {
  int32_t partition = 0;
  int64_t offset = 0;
};
// With acks=all. Without a partition, a key chooses the same one as in Kafka's Java producer.
absl::StatusOr<RecordPosition> Produce(Cluster& cluster, const std::string& topic, std::optional<int32_t> partition,
                                       const NewRecord& record);

}  // namespace synod::console::topics
