// Which brokers hold the replicas of new partitions. Pure: the same draws give the same places.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "coordinator/base/random.h"

namespace synod::broker::controller {

// Replicas of one partition in order of preference: [0] is its preferred leader.
using Replicas = std::vector<BrokerId>;

// Places for `count` new partitions of `replication_factor` replicas each on `brokers`, whose number is at least that.
// Leaderships and replicas are spread evenly from a random start; if every broker names a rack, the replicas of a
// partition are in different racks as far as there are enough. `existing` are the partitions that the topic has already
// (none for a new one): the round goes on behind them.
std::vector<Replicas> AssignReplicas(const std::map<BrokerId, cluster::BrokerInfo>& brokers, int32_t count,
                                     int32_t replication_factor, const std::vector<Replicas>& existing, Random* random);

// The racks of the brokers that belong to the cluster and are not registered now. A broker belongs to the cluster if it
// has a znode below /synod/known_brokers or, since older releases write none, holds a replica.
std::map<BrokerId, std::string> OfflineBrokers(const cluster::ClusterImage& image);

// Fills every partition up to `replication_factor` replicas with `offline` brokers, of which there are enough. They
// come last in the order of preference, in racks that the partition does not use yet if possible, and are spread
// evenly.
void AddOfflineReplicas(const std::map<BrokerId, cluster::BrokerInfo>& brokers,
                        const std::map<BrokerId, std::string>& offline, size_t replication_factor,
                        std::vector<Replicas>* places);

}  // namespace synod::broker::controller
