// Gives leaderships back to the preferred leaders, some time after they came back. Only to a broker that is in sync in
// all its partitions: one that still catches up would be slowed by clients, and them by it (KIP-1358).
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/controller/mandate.h"
#include "broker/controller/partition_index.h"
#include "broker/controller/partition_states.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"

namespace synod::broker::controller {

// Loop thread only.
class LeaderBalance {
 public:
  // All must outlive it. Looks every options->leader_rebalance_interval, if options->auto_leader_rebalance.
  // `due` is the time of the next check, or infinite. It outlasts the term, so short terms do not postpone it (B7).
  LeaderBalance(Mandate* mandate, const cluster::ClusterImage* image, const PartitionIndex* index,
                PartitionStates* states, const BrokerOptions* options, const Clock* clock, absl::Duration* due);

 private:
  void LookLater();
  void GiveBack(const cluster::BrokerInfo& broker);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  const PartitionIndex* const index_;
  PartitionStates* const states_;
  const BrokerOptions* const options_;
  const Clock* const clock_;
  absl::Duration* const due_;
};

}  // namespace synod::broker::controller
