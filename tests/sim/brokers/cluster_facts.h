// Gathers the truth about the partitions of a simulation, for availability_model.h.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/brokers/availability_model.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

// Create it before the brokers start, and before the checkers that use it.
class ClusterFacts {
 public:
  using TopicPartition = broker::TopicPartition;

  explicit ClusterFacts(const RunParts& parts);

  void set_absent_wait(absl::Duration wait) { absent_wait_ = wait; }
  absl::Duration absent_wait() const { return absent_wait_; }
  // The broker's disks are an earlier copy. Without this, a broker whose disks were tampered with counts as empty.
  // `recent`: the copy was taken so shortly before the stop that it may go unrecognized (B40).
  void OnOutdated(int id, bool recent) { outdated_[id] = recent; }
  bool MustBeRecognized(broker::BrokerId id) const { return outdated_.contains(id.value()) && !HasRecentCopy(id); }
  // An operator or the topic's settings allow an unclean election.
  void Force(const TopicPartition& partition) { forced_.insert(partition); }
  bool forced(const TopicPartition& partition) const { return forced_.contains(partition); }
  // Whether the faults and the operator's commands alone explain the loss of a record that a client was told is
  // replicated. What the brokers have stored or decided plays no part.
  bool MayLoseAcknowledgedRecords(const TopicPartition& partition) const;

  // The assigned brokers, then other members of the ISR. The partition must have a state.
  std::vector<broker::BrokerId> BrokersOf(const TopicPartition& partition) const;
  // In that order. A broker counts as running if it is switched on, and no end offset is filled in.
  PartitionFacts Of(const TopicPartition& partition) const;
  // The same, but the replicas count as they did before the last state was written.
  PartitionFacts BeforeLastState(const TopicPartition& partition) const;
  // Whether the partition has been without a leader for absent_wait(), or was before its present leader epoch.
  bool HasWaited(const TopicPartition& partition) const;
  absl::Duration RegisteredFor(broker::BrokerId id) const;

 private:
  struct Replicas {
    CountedReplicas counted;
    std::set<broker::BrokerId> eligible;
    // They found no directory, which a power cut before the first sync is enough for, and have not rejoined (B10).
    std::set<broker::BrokerId> missing;
  };
  struct Tracked {
    Replicas now;
    Replicas before;  // the last state
    bool led = true;
    absl::Duration leaderless_since = absl::InfiniteDuration();
    broker::LeaderEpoch epoch = broker::kNoEpoch;
  };
  struct Registered {
    int64_t czxid = 0;
    absl::Duration since;
  };
  void See(const broker::cluster::ZnodeChange& change);
  bool HasRecentCopy(broker::BrokerId id) const;
  PartitionFacts Gather(const TopicPartition& partition, const Replicas& replicas) const;

  const RunParts parts_;
  absl::Duration absent_wait_;
  std::map<TopicPartition, Tracked> partitions_;
  std::map<int, Registered> registered_;
  std::map<int, bool> outdated_;
  std::set<TopicPartition> forced_;
};

}  // namespace synod::sim
