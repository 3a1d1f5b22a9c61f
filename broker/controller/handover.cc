#include "broker/controller/handover.h"

#include "broker/cluster/features.h"

namespace synod::broker::controller {

bool AwaitsHandover(const cluster::PartitionInfo& partition, const cluster::PartitionState& next,
                    const Brokers& brokers) {
  const cluster::PartitionState& now = *partition.state;
  // Only a state with an agreed start has room for a successor.
  if (!now.start.has_value() || next.leader == now.leader || next.leader == kNoBroker) return false;
  const auto leader = brokers.find(now.leader);
  if (leader == brokers.end() || !InSyncNow(partition, leader->second) || Contains(partition.slow, now.leader) ||
      !leader->second.features.contains(cluster::kAgreedStartFeature)) {
    return false;
  }
  return now.successor != next.leader || !now.successor_is_ready;
}

std::optional<cluster::PartitionState> WithSuccessor(cluster::PartitionState state, BrokerId successor, bool ready) {
  if (state.successor == successor && state.successor_is_ready == ready) return std::nullopt;
  state.successor = successor;
  state.successor_is_ready = ready;
  return state;
}

}  // namespace synod::broker::controller
