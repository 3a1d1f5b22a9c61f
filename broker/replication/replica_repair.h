// Fetches the damaged records of one replica from any other that has them, whatever the roles are (B44), and keeps
// track of those that none has (B45).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/replication/partition.h"
#include "broker/replication/range_fetch.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Damage that no replica supplied in the last round.
struct Gap {
  log::OffsetRange range;
  std::vector<BrokerId> unheard;  // replicas that may have it: they are absent, or have not said that they lack it
  absl::Duration since;           // when `unheard` last changed
  int64_t leader_has_to = -1;     // where the leader's copy of it ends; -1: the leader has not said that it lacks any
};

// Owned by LogDamage. Loop thread only.
//
// A *round* goes through the damaged ranges, and asks each running replica in turn until one delivers. Rounds are
// repeated for as long as the log has damage. Nothing here truncates the log.
class ReplicaRepair {
 public:
  // All must outlive it.
  ReplicaRepair(Partition* partition, ReplicaLog* replica_log, Surroundings* surroundings)
      : partition_(*partition), surroundings_(*surroundings), fetch_(partition, replica_log, surroundings) {}
  ReplicaRepair(const ReplicaRepair&) = delete;

  bool IsInForce() const;
  // Begins a round if the log has damage and none is under way.
  void Begin();
  // The replica begins to lead. What it found out before may be outdated.
  void OnLeading();
  // The log was truncated or replaced.
  void Reset();
  // Whether the replica goes on in its role as if it had no damage. A follower always does. A leader steps back if an
  // in-sync replica may have records that it cannot get, or if a gap may not be committed.
  bool KeepsRole() const;
  // The next round decides about damage above the high watermark.
  bool MayFindUncommittedGap() const;
  // The leader has sent a corrupt batch. It serves its newest ones without verifying them, until it is asked to.
  void AskLeaderToVerify();

  // As far as they are still damage.
  std::vector<Gap> Gaps() const;
  // The gap at which a read from `offset` stops.
  std::optional<Gap> GapAt(int64_t offset) const;
  // Some damage from `offset` on may still be repaired soon.
  bool IsPendingFrom(int64_t offset) const;
  // If no replica has supplied the segment that was given up for a while: the offset from which the leader lacks it.
  std::optional<int64_t> LeaderLacksBadSegmentFrom() const;
  // Every replica has said for a while that it lacks the records. Another that is being repaired itself gets that long.
  bool IsLost(const Gap& gap) const { return gap.unheard.empty() && HasLasted(gap); }
  // The batch with which a follower passes the gap at `offset`; empty if it must wait.
  std::string PlaceholderAt(int64_t offset) const;
  // What no replica supplies of `range` is replaced by a filler. This is forgotten at a restart.
  void Accept(const log::OffsetRange& range);
  // Why the last filler was not written; empty if it was.
  const std::string& obstacle() const { return obstacle_; }

 private:
  log::PartitionLog& log() const { return *partition_.log(); }
  std::optional<log::OffsetRange> NextWanted(int64_t offset) const;
  bool HasLasted(const Gap& gap) const;
  // Starts on the first damage from `cursor_` on, or ends the round.
  void NextRange();
  void AskNext();
  void OnFetched(BrokerId source, const RangeFetch::Outcome& outcome);
  void OnNobodyDelivered();
  void AddGap();
  void EndRound();

  Partition& partition_;
  Surroundings& surroundings_;
  RangeFetch fetch_;
  std::vector<Gap> gaps_;
  std::vector<log::OffsetRange> accepted_;
  std::string obstacle_;
  bool failed_ = false;  // in the last round, an in-sync replica neither delivered nor said that it cannot
  BrokerId last_source_ = kNoBroker;
  int64_t repaired_from_ = -1;  // of what is not logged yet
  bool asking_leader_ = false;

  // ---- of the round ----
  std::unique_ptr<TaskScope> round_;  // null: none is under way, and none has just ended
  int64_t cursor_ = 0;
  log::OffsetRange range_;
  Gap gap_;                        // the beginning of `range_`, as far as the replicas that were asked lack it
  std::vector<BrokerId> unasked_;  // the last one is next
  std::vector<Gap> found_;
  bool failing_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
