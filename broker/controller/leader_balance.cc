#include "broker/controller/leader_balance.h"

#include <algorithm>
#include <vector>

#include "broker/controller/election.h"

namespace synod::broker::controller {

LeaderBalance::LeaderBalance(Mandate* mandate, const cluster::ClusterImage* image, const PartitionIndex* index,
                             PartitionStates* states, const BrokerOptions* options, const Clock* clock,
                             absl::Duration* due)
    : mandate_(mandate), image_(image), index_(index), states_(states), options_(options), clock_(clock), due_(due) {
  if (options_->auto_leader_rebalance) LookLater();
}

void LeaderBalance::LookLater() {
  const absl::Duration now = clock_->Monotonic();
  *due_ = std::clamp(*due_, now, now + options_->leader_rebalance_interval);
  mandate_->After(*due_ - now, [this] {
    *due_ = absl::InfiniteDuration();
    for (const auto& [id, broker] : image_->brokers()) {
      if (!broker.leaving) GiveBack(broker);
    }
    LookLater();
  });
}

void LeaderBalance::GiveBack(const cluster::BrokerInfo& broker) {
  std::vector<TopicPartition> wanted;
  for (const TopicPartition& name : index_->Of(broker.id)) {
    const cluster::PartitionInfo& partition = *image_->partition(name);
    // Without a leader there is nobody to catch up with: that may last, and is no reason to wait.
    if (!partition.state.has_value() || partition.state->leader == kNoBroker) continue;
    if (Contains(partition.offline, broker.id) || Contains(partition.slow, broker.id)) continue;
    if (!InSyncNow(partition, broker)) return;
    if (partition.replicas.front() == broker.id && partition.state->leader != broker.id) wanted.push_back(name);
  }
  for (const TopicPartition& name : wanted) states_->Prefer(name);
}

}  // namespace synod::broker::controller
