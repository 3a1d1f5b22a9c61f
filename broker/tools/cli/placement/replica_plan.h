// Decides where replicas go when brokers are drained or topics are rebalanced. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

// The replicas of each partition, with the preferred leader first.
using Assignment = std::map<TopicPartition, std::vector<int32_t>>;
using PartitionSizes = std::map<TopicPartition, int64_t>;  // of one replica, in bytes

struct PlacementGoal {
  std::set<int32_t> leaving;      // brokers that keep no replica of the topics
  bool rebalance = false;         // also even out the other brokers
  std::set<std::string> topics;   // empty: all
  bool by_bytes = false;          // even out bytes instead of the number of replicas
  size_t replication_factor = 0;  // of the topics; 0: each partition keeps its own

  bool Covers(const std::string& topic) const { return topics.empty() || topics.contains(topic); }
};

// Returns the new replica lists of the partitions that change; applying them and planning again changes nothing.
// `racks` has every live broker. Racks count only if all brokers that stay have one.
//
// A replica of a leaving broker goes to the rack where its partition has fewest, and there to the broker with fewest
// replicas. A rebalance also spreads each partition over as many racks as possible, and then moves replicas from the
// fullest to the emptiest brokers until they differ by at most one or racks forbid it. Preferred leaders are evened out
// by reordering, which copies nothing.
//
// By bytes, it moves replicas until the brokers differ by at most a tenth of their mean, or no single move helps. A
// partition that `sizes` lacks is empty.
//
// For a higher replication factor, replicas are added by the same rule. For a lower one, those on brokers that are down
// are removed first, then those in the fullest rack, and then those on the fullest broker.
//
// FailedPrecondition: too few brokers stay for a replication factor, or a rebalance meets a broker that is down.
absl::StatusOr<Assignment> PlanReplicas(const Assignment& current, const std::map<int32_t, std::string>& racks,
                                        const PlacementGoal& goal, const PartitionSizes& sizes = {});

bool HasBroker(const std::vector<int32_t>& brokers, int32_t broker);
// Keeps the order of `brokers`.
std::vector<int32_t> BrokersWithout(std::vector<int32_t> brokers, const std::vector<int32_t>& removed);

}  // namespace synod::cli
