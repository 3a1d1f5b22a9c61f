// Which partitions wait for a comparison of their logs before a restarted broker may lead them (B26). The brokers that
// report and the controller that decides (controller/comparison_rule.h) must agree on this.
#pragma once

#include <map>
#include <string_view>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// In a RecoveryStatus, the reason of a wait that ends by itself. It completes "broker N, which ...".
inline constexpr std::string_view kAwaitedBriefly = "is awaited for at most synod.absent.replica.wait.ms";

// By the last leader epoch, then by the end offset.
bool IsOlderLog(const ReplicaReport& a, const ReplicaReport& b);

// Whether another replica may have committed records that an outdated member of the in-sync set lacks.
bool HasLogsToCompare(const PartitionInfo& partition);

// There are none, and the sole member is available with its disk.
bool LeadsWithoutComparison(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers);

// The partition exists, may have records, and has no leader; its state is trusted, and the feature is in force.
bool AwaitsComparison(const ClusterImage& image, const TopicPartition& name);

// Whether this broker then reports its log.
bool ReportsItsLog(const PartitionInfo& partition, const BrokerInfo& broker);

}  // namespace synod::broker::cluster
