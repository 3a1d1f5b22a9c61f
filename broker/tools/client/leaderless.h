// What the partitions without a leader wait for, and the one command that gives them a leader in that state. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/model/ids.h"

namespace synod::kafka {

struct ClusterHealth;

struct LeaderlessPartition {
  std::vector<int32_t> replicas, in_sync;
  std::vector<int32_t> unreadable = {};       // running brokers whose replica is offline, as far as that is known
  std::map<int32_t, std::string> waits = {};  // the controller's reasons, which complete "broker N, which ..."

  // Whether an election has a log to choose.
  bool HasRunningReplica(const std::set<int32_t>& online) const;
};
using LeaderlessPartitions = std::map<broker::TopicPartition, LeaderlessPartition>;

struct LeaderlessExplanation {
  std::string waits;  // sentences, each after a space
  std::string advice;
};
LeaderlessExplanation ExplainLeaderless(const ClusterHealth& cluster);

}  // namespace synod::kafka
