#include "broker/cluster/log_comparison.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/features.h"

namespace synod::broker::cluster {
namespace {

bool LeadsAtOnce(const PartitionInfo& partition, const BrokerInfo& broker) {
  const auto then = partition.state->registrations.find(broker.id);
  return !HasLogsToCompare(partition) && Contains(partition.state->isr, broker.id) &&
         then != partition.state->registrations.end() && then->second.log_dir_id == broker.registration.log_dir_id;
}

}  // namespace

bool IsOlderLog(const ReplicaReport& a, const ReplicaReport& b) {
  if (a.last_epoch != b.last_epoch && a.last_epoch != kNoEpoch && b.last_epoch != kNoEpoch)
    return a.last_epoch < b.last_epoch;
  return std::pair(a.end_offset, !a.damaged) < std::pair(b.end_offset, !b.damaged);
}

// Through a log without an epoch the order can form a circle, so each kind has its own winner first.
ReportedLogs MostRecent(const ReportedLogs& logs) {
  const ReplicaReport* with_epoch = nullptr;
  const ReplicaReport* emptied = nullptr;
  for (const auto& [id, log] : logs) {
    const ReplicaReport*& best = log->last_epoch == kNoEpoch ? emptied : with_epoch;
    if (best == nullptr || IsOlderLog(*best, *log)) best = log;
  }
  ReportedLogs found = logs;
  std::erase_if(found, [&](const auto& log) {
    return (with_epoch != nullptr && IsOlderLog(*log.second, *with_epoch)) ||
           (emptied != nullptr && IsOlderLog(*log.second, *emptied));
  });
  return found;
}

bool HasLogsToCompare(const PartitionInfo& partition) {
  if (!partition.state.has_value() || partition.state->unused) return false;
  const PartitionState& state = *partition.state;
  const auto outside = [&state](BrokerId id) { return !Contains(state.isr, id); };
  return state.isr.size() > 1 || (state.alone_at.offset > 0 && std::ranges::any_of(partition.replicas, outside));
}

bool LeadsWithoutComparison(const PartitionInfo& partition, const std::map<BrokerId, BrokerInfo>& brokers) {
  const auto member = brokers.find(partition.state->isr.front());
  return member != brokers.end() && !Contains(partition.offline, member->first) &&
         LeadsAtOnce(partition, member->second);
}

bool AwaitsComparison(const ClusterImage& image, const TopicPartition& name) {
  const PartitionInfo* const partition = image.partition(name);
  return partition != nullptr && partition->state.has_value() && partition->state->leader == kNoBroker &&
         !partition->state->unused && image.trusted(name) && IsInForce(image, kLogComparisonFeature);
}

bool ReportsItsLog(const PartitionInfo& partition, const BrokerInfo& broker) {
  const bool member = Contains(partition.state->isr, broker.id);
  if (!member && !Contains(partition.replicas, broker.id)) return false;
  if (broker.features.contains(kEligibleReplicasFeature)) return !LeadsAtOnce(partition, broker);
  return HasLogsToCompare(partition) && (member || partition.state->isr.size() == 1);
}

}  // namespace synod::broker::cluster
