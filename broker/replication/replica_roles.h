// Makes a hosted replica lead, follow or rest, as its partition's state says (B3, B21, K10).
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/newer_leaders.h"
#include "broker/model/ids.h"
#include "broker/replication/fetchers.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only. The roles themselves are kept in the partitions.
// Invariant: a replica leads or follows only in the leader epoch of the image's state, and only if that is trusted.
// It leads only under the present registration, and is fetched whenever it follows.
class ReplicaRoles {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    const HostedReplicas* hosted = nullptr;
    Fetchers* fetchers = nullptr;
    const cluster::NewerLeaders* newer = nullptr;
  };
  explicit ReplicaRoles(const Parts& parts) : parts_(parts) {}

  // REQUIRES: `info` is trusted.
  void Set(Partition* partition, const cluster::PartitionInfo& info);
  // It neither leads nor follows, whatever the state says.
  void Rest(Partition* partition);

  // The replicas that rest until their logs can be rewound or started again. Call Set for them again.
  std::set<TopicPartition> TakeWaiting() { return std::exchange(waiting_, {}); }

  // They hold until the broker begins to close.
  void CheckInvariants() const;

 private:
  // Applies the state's agreed start (B39). False: the replica rests instead.
  bool TakeStart(Partition* partition, const cluster::PartitionState& state);
  // Leads at once, but commits records and admits a replica only when the journal on the disk says so (K10).
  void Lead(Partition* partition, const cluster::PartitionInfo& info);
  // Applies the permit of `synod link rewind`, if there is one (C3). False: it may not lead yet.
  bool Rewind(Partition* partition, LeaderEpoch epoch) const;
  int32_t MinInsyncReplicasOf(const Partition& partition, const cluster::PartitionInfo& info) const;
  std::vector<BrokerId> IsolatedReplicasOf(const Partition& partition, const cluster::PartitionInfo& info) const;
  Assignment AssignmentOf(const Partition& partition, const cluster::PartitionInfo& info) const;

  const Parts parts_;
  std::set<TopicPartition> waiting_;
};

}  // namespace synod::broker::replication
