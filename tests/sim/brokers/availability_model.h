// When a partition must take writes without an operator, and which acknowledged records it must keep
// (docs/guarantees.md). Pure. It knows the truth about the machines, and shares no code with the controller.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <vector>

namespace synod::sim {

struct ReplicaFacts {
  enum class Disk : uint8_t {
    kIntact,    // it has everything that it ever synced
    kEmpty,     // replaced or damaged, which the broker can see
    kOutdated,  // put back to an earlier copy, which the broker cannot see
  };
  bool running = false;  // registered, and able to read its disk
  Disk disk = Disk::kIntact;
  bool in_sync = false;  // in the partition's stored ISR
  bool counted = false;  // no record can have been acknowledged without it (CountedReplicas)
  int64_t end = 0;       // of the acknowledged records that its disk has
};

struct PartitionFacts {
  std::vector<ReplicaFacts> replicas;
  int min_insync_replicas = 2;
  int64_t acknowledged_end = 0;
  bool waits_for_absent = false;  // synod.absent.replica.wait.ms=-1
};

struct Obligation {
  enum class Serve : uint8_t {
    kAtOnce,
    kAfterTimeout,  // one session timeout for the absent replicas
    kMayWait,       // if it does, it names the brokers that it waits for
  };
  Serve serve = Serve::kMayWait;
  // The acknowledged records below this offset survive if the partition elects a leader by itself.
  int64_t keeps = 0;
  // Those below this one survive if an operator or unclean.leader.election.enable forces the election.
  int64_t keeps_if_forced = 0;
};

// REQUIRES: the ensemble has a quorum. The facts must last for the time that `serve` allows.
inline Obligation ObligationOf(const PartitionFacts& partition) {
  using Disk = ReplicaFacts::Disk;
  int running = 0, members = 0, intact = 0, outdated = 0;
  bool member_runs = false, intact_member = false;
  int64_t most_recent = 0, most_recent_counted = 0;
  for (const ReplicaFacts& replica : partition.replicas) {
    members += replica.in_sync ? 1 : 0;
    if (!replica.running) continue;
    ++running;
    member_runs |= replica.in_sync;
    most_recent = std::max(most_recent, replica.end);
    if (!replica.counted) continue;
    most_recent_counted = std::max(most_recent_counted, replica.end);
    intact += replica.disk == Disk::kIntact ? 1 : 0;
    outdated += replica.disk == Disk::kOutdated ? 1 : 0;
    intact_member |= replica.in_sync && replica.disk == Disk::kIntact;
  }
  Obligation obligation{.keeps = partition.acknowledged_end, .keeps_if_forced = most_recent};
  if (intact == 0) {
    // An outdated log passes for a complete one, and two of them confirm each other.
    if (outdated > 0) obligation.keeps = outdated == 1 ? most_recent : most_recent_counted;
    return obligation;
  }
  if (running < partition.min_insync_replicas) return obligation;
  const bool two_logs = intact + outdated >= 2;
  const bool stored_position = members == 1 && intact_member;
  // An absent sole member may have acknowledged records with acks=1, which that setting asks to keep.
  if (partition.waits_for_absent && members == 1 && !member_runs) return obligation;
  if (two_logs || stored_position) {
    obligation.serve = Obligation::Serve::kAtOnce;
  } else if (2 * running > std::ssize(partition.replicas) && !partition.waits_for_absent) {
    obligation.serve = Obligation::Serve::kAfterTimeout;
  }
  return obligation;
}

// Follows the ISR of one partition. Nothing is acknowledged while it is smaller than min.insync.replicas, so the
// replicas that leave it then, or with the change that makes it so, have missed nothing.
class CountedReplicas {
 public:
  void OnInSyncSet(const std::vector<int32_t>& isr, int min_insync_replicas) {
    if (std::ssize(isr) >= min_insync_replicas) counted_.clear();
    counted_.insert(isr.begin(), isr.end());
  }
  bool contains(int32_t broker) const { return counted_.contains(broker); }

 private:
  std::set<int32_t> counted_;
};

}  // namespace synod::sim
