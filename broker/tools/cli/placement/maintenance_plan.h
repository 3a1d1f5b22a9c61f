// What stopping one broker would do to the partitions, and which leaderships should move. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/tools/cli/stored_cluster.h"

namespace synod::cli {

// By topic, the values of min.insync.replicas on the brokers that could lead it; 0 where it is not set.
using MinInsyncSettings = std::map<std::string, std::set<int32_t>>;

struct StopRisk {
  broker::TopicPartition partition;
  int32_t remaining = 0;  // in-sync replicas; 0: the partition would be offline
  int32_t required = 0;
  std::string reason;  // why the other replicas do not count
};

// The partitions that have `id` in sync and would be below min.insync.replicas without it. Another replica counts only
// if it is in sync under its broker's present registration, is neither slow nor offline, and its broker responds and is
// neither leaving nor in maintenance.
std::vector<StopRisk> RisksOfStopping(const StoredCluster& cluster, broker::BrokerId id,
                                      const MinInsyncSettings& min_insync);

// The partitions that `id` leads although another replica counts.
std::vector<broker::TopicPartition> LeadershipsToGiveUp(const StoredCluster& cluster, broker::BrokerId id);
// The partitions that prefer `id` as their leader and have another, although its replica counts.
std::vector<broker::TopicPartition> LeadershipsToTakeBack(const StoredCluster& cluster, broker::BrokerId id);

}  // namespace synod::cli
