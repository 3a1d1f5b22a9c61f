// Asks about many groups at once, and commits their offsets.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/backup/restore_plan.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

using RestoredGroups = std::map<std::string, std::map<TopicPartition, topic_backup::GroupOffset>>;

// Adds the offsets of the topic's copy.
void AddGroupsOf(const RestoredTopic& topic, RestoredGroups* groups);

struct GroupObstacles {
  std::vector<std::string> denied;  // the user lacks Read
  std::vector<std::string> active;  // they have members
};
absl::StatusOr<GroupObstacles> FindGroupObstacles(BrokerConnections& brokers, const RestoredGroups& groups);

// What they have committed now. A group that the user may not describe is missing.
absl::StatusOr<std::map<std::string, Offsets>> CurrentOffsetsOf(BrokerConnections& brokers,
                                                                const RestoredGroups& groups);
absl::Status CommitRestoredGroups(BrokerConnections& brokers, const RestoredGroups& groups);

}  // namespace synod::cli
