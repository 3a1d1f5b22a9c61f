// What `synod link rewind --execute` does, from the logs of the two clusters' leaders.
#pragma once

#include <map>
#include <vector>

#include "broker/cluster/link_rewind.h"
#include "tests/sim/brokers/links/checker.h"
#include "tests/sim/brokers/memory_below.h"

namespace synod::sim {

// Writes the permits for these partitions, in one transaction with the link's znode. REQUIRES: both clusters are quiet.
std::map<broker::TopicPartition, broker::cluster::RewindPlan> RewindPartitions(
    const SiteView& source, const SiteView& copy, MemoryEnsemble* ensemble,
    const std::vector<broker::TopicPartition>& names);

}  // namespace synod::sim
