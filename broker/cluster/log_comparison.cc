#include "broker/cluster/log_comparison.h"

#include <algorithm>

#include "broker/cluster/features.h"

namespace synod::broker::cluster {

bool HasLogsToCompare(const PartitionInfo& partition) {
  if (!partition.state.has_value() || partition.state->unused) return false;
  const PartitionState& state = *partition.state;
  const auto outside = [&state](BrokerId id) { return !Contains(state.isr, id); };
  return state.isr.size() > 1 || (state.alone_at.offset > 0 && std::ranges::any_of(partition.replicas, outside));
}

bool AwaitsComparison(const ClusterImage& image, const TopicPartition& name) {
  const PartitionInfo* const partition = image.partition(name);
  return partition != nullptr && partition->state.has_value() && partition->state->leader == kNoBroker &&
         HasLogsToCompare(*partition) && image.trusted(name) && IsInForce(image, kLogComparisonFeature);
}

}  // namespace synod::broker::cluster
