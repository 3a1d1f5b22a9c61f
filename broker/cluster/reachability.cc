#include "broker/cluster/reachability.h"

#include <algorithm>

#include "broker/cluster/maps.h"
#include "broker/cluster/topic_config.h"

namespace synod::broker::cluster {
namespace {

using RegisteredBrokers = std::map<BrokerId, BrokerInfo>;

bool CanWriteReplica(const PartitionInfo& partition, const RegisteredBrokers& brokers, BrokerId id) {
  const BrokerInfo* const broker = Find(brokers, id);
  return broker != nullptr && !broker->leaving && !Contains(partition.offline, id) &&
         std::ranges::none_of(broker->disks.directories, [](const auto& entry) { return entry.second == "full"; });
}

}  // namespace

bool ReportsUnreachable(const RegisteredBrokers& brokers, BrokerId reporter, BrokerId other) {
  const BrokerInfo* const broker = Find(brokers, reporter);
  if (broker == nullptr || !Contains(broker->disks.unreachable, other) || !brokers.contains(other)) return false;
  const int64_t newest = broker->disks.unreachable_czxid;
  return newest == 0 || brokers.at(other).registration.czxid <= newest;
}

bool HasCutLink(const PartitionInfo& partition, const RegisteredBrokers& brokers, BrokerId id) {
  return std::ranges::any_of(partition.replicas, [&](BrokerId other) {
    return ReportsUnreachable(brokers, id, other) || ReportsUnreachable(brokers, other, id);
  });
}

bool HasCutLink(const PartitionInfo& partition, const RegisteredBrokers& brokers) {
  return std::ranges::any_of(partition.replicas, [&](BrokerId id) {
    const BrokerInfo* const broker = Find(brokers, id);
    return broker != nullptr && !broker->disks.unreachable.empty() && HasCutLink(partition, brokers, id);
  });
}

bool IsCutFromNewReplica(const PartitionInfo& partition, const RegisteredBrokers& brokers, BrokerId id) {
  return std::ranges::any_of(partition.adding, [&](BrokerId added) { return ReportsUnreachable(brokers, added, id); });
}

// Only the followers' reports count against the present leader, because they are the ones that connect. A report of
// either side counts against any other replica. So a new leader is never isolated by the reports that got it elected.
std::vector<BrokerId> IsolatedReplicas(const PartitionInfo& partition, const RegisteredBrokers& brokers,
                                       const TopicSettings& settings) {
  std::vector<BrokerId> isolated;
  if (!HasCutLink(partition, brokers)) return isolated;
  const int32_t min_insync_replicas = MinInsyncReplicas(settings, partition.replicas.size() - partition.adding.size());
  for (const BrokerId id : partition.replicas) {
    const bool leads = partition.state.has_value() && partition.state->leader == id;
    const auto followers = std::ranges::count_if(partition.replicas, [&](BrokerId other) {
      return other != id && CanWriteReplica(partition, brokers, other) && !ReportsUnreachable(brokers, other, id) &&
             (leads || !ReportsUnreachable(brokers, id, other));
    });
    if (followers + 1 < std::max(min_insync_replicas, 2) || (!leads && !CanWriteReplica(partition, brokers, id)))
      isolated.push_back(id);
  }
  return isolated;
}

}  // namespace synod::broker::cluster
