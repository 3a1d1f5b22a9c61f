// Which partitions wait for a comparison of their logs before a restarted broker may lead them (B26). The brokers that
// report and the controller that decides (controller/comparison_rule.h) must agree on this.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// Whether another replica may have committed records that an outdated member of the in-sync set lacks.
bool HasLogsToCompare(const PartitionInfo& partition);

// The partition exists, has no leader, and has logs to compare; its state is trusted, and the feature is in force.
bool AwaitsComparison(const ClusterImage& image, const TopicPartition& name);

}  // namespace synod::broker::cluster
