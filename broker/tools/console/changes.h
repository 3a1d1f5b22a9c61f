// How the console changes topics, groups, transactions, brokers and ACLs. Each is sent at most once.
//
// Errors, besides those of Cluster::FindTopic: InvalidArgument, PermissionDenied or AlreadyExists (the topic, or a
// member of the group) if it was refused; Unavailable if it was not sent; DeadlineExceeded if the outcome is unknown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/tools/client/acls.h"
#include "broker/tools/client/partitions.h"
#include "broker/tools/console/cluster.h"
#include "broker/tools/console/groups.h"

namespace synod::console::topics {

using kafka::SettingChanges;

// -1 stands for the brokers' default.
absl::Status CreateTopic(Cluster& cluster, const std::string& name, int32_t partitions, int16_t replication_factor,
                         const SettingChanges& settings);
absl::Status AlterTopicSettings(Cluster& cluster, const std::string& name, const SettingChanges& settings);
// The group must exist, and have no members. For a share group, `offsets` are the new start offsets.
absl::Status CommitOffsets(Cluster& cluster, Groups& groups, const std::string& group, const Offsets& offsets);
absl::Status DeleteGroup(Cluster& cluster, Groups& groups, const std::string& group);
absl::Status DeleteTopic(Cluster& cluster, const std::string& name);
absl::Status AddPartitions(Cluster& cluster, const std::string& name, int32_t total);
absl::Status DeleteRecords(Cluster& cluster, const TopicPartition& partition, int64_t before);
// In one partition or all. Returns how many have a new leader.
absl::StatusOr<size_t> ElectLeaders(Cluster& cluster, const std::string& name, std::optional<int32_t> partition,
                                    kafka::Election election);
// AlreadyExists unless the open transaction of `id` is the one that began at `start_ms`.
absl::Status AbortTransaction(Cluster& cluster, const std::string& id, int64_t start_ms);
// Of one broker, or the defaults of all.
absl::Status AlterBrokerSettings(Cluster& cluster, std::optional<int32_t> id, const SettingChanges& settings);
absl::Status CreateAcl(Cluster& cluster, const kafka::Acl& acl);
// NotFound: there is no such ACL.
absl::Status DeleteAcl(Cluster& cluster, const kafka::Acl& acl);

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
