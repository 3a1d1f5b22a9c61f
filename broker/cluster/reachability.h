// What the brokers' reports of unreachable peers mean for one partition (B48, B50). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::cluster {

// Both must be registered. A report says nothing about a later registration of `other`: a broker that was down until a
// moment ago would otherwise count as isolated, and hand its partitions over without its last records.
bool ReportsUnreachable(const std::map<BrokerId, BrokerInfo>& brokers, BrokerId reporter, BrokerId other);

// Whether this replica and another one are registered, and either reports that it cannot reach the other.
bool HasCutLink(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers, BrokerId id);

// Whether that holds for any two replicas. If not, none is isolated.
bool HasCutLink(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers);

// Whether a replica that a reassignment adds reports that it cannot reach this one, and so could not copy from it.
bool IsCutFromNewReplica(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers, BrokerId id);

// The replicas that could not commit records as the leader, because too few others reach them and can write. Two are
// needed in any case, so that no leadership moves to a replica that would be alone.
std::vector<BrokerId> IsolatedReplicas(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers,
                                       const TopicSettings& settings);

}  // namespace synod::broker::cluster
