// Explains a change of a partition's state for the log.
#pragma once

#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/election.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"

namespace synod::broker::controller {

// Whether the leader of `next` may lack acknowledged records: it was not in sync, or has another log directory.
bool IsUncleanElection(const cluster::PartitionInfo& partition, const cluster::PartitionState& next);

// The leader change, or else the replicas that leave the in-sync set, each with its cause. `partition` has the old
// state and the new assignment.
std::vector<LogEvent> DescribeStateChange(const TopicPartition& name, const cluster::PartitionInfo& partition,
                                          const cluster::PartitionState& next, const Brokers& brokers);

}  // namespace synod::broker::controller
