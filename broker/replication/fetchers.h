// One Fetcher for each leader that this broker follows, and which replica is in which of them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "broker/model/ids.h"
#include "broker/replication/fetcher.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only.
// Invariant: a replica that is fetched is hosted and follows its fetcher's leader, under the present registration.
class Fetchers {
 public:
  // All pointers must outlive it.
  Fetchers(const Fetcher::Parts& parts, const ImageProgress* progress) : parts_(parts), progress_(progress) {}
  Fetchers(const Fetchers&) = delete;

  // Fetches from the replica's leader if it follows, else from nobody. `tell_anew`: its epoch or its end has changed.
  void Update(Partition* partition, bool tell_anew);
  // Must be called before a replica is destroyed.
  void Remove(Partition* partition);
  // Ends the requests to a leader of which nothing is fetched.
  void DropIfIdle(BrokerId leader);
  // Ends all requests, and fetches nothing until the next Update.
  void Clear();
  bool IsFetched(const Partition* partition) const { return fetched_from_.contains(partition); }
  // As Follower::Stall, including the failures of the requests. nullopt: it is no follower outside the ISR.
  std::optional<std::string> Stall(const Partition& partition) const;

  void CheckInvariants(const HostedReplicas& hosted) const;

 private:
  const Fetcher::Parts parts_;
  const ImageProgress* const progress_;
  std::map<BrokerId, std::unique_ptr<Fetcher>> fetchers_;
  absl::flat_hash_map<const Partition*, BrokerId> fetched_from_;
};

}  // namespace synod::broker::replication
