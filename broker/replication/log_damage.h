// Decides which records of a replica count as lost: those with wrong bytes, and those on a bad sector (B27).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "broker/replication/partition.h"
#include "broker/replication/replica_repair.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Owned by its Partition, whose CheckInSync it calls when its verdict changes. Loop thread only.
//
// A segment in which a read failed is read again every second, on the directory's worker. It is *bad* once that has
// failed for replica.lag.time.max.ms while another file was readable, and no longer bad after one successful read.
// Invariant: a bad segment is given up only if it failed again after the leader had delivered its records.
class LogDamage {
 public:
  // All must outlive it.
  LogDamage(Partition* partition, ReplicaLog* replica_log, Surroundings* surroundings)
      : partition_(*partition),
        replica_log_(*replica_log),
        surroundings_(*surroundings),
        repair_(partition, replica_log, surroundings),
        unproven_end_(replica_log->log()->end_offset()) {}
  LogDamage(const LogDamage&) = delete;

  // The first offset that is corrupt or in a bad segment; -1: none, or the replica keeps its role while it is repaired.
  int64_t from() const;
  // The first offset that is corrupt or in a segment that was given up; -1: none.
  int64_t lost_from() const;
  // Where the last damage begins; 0 if there is none, or the end of the log is in doubt.
  int64_t last_from() const;
  bool has_bad_segment() const { return suspect_.verdict != Verdict::kUndecided; }
  bool gave_up_segment() const { return suspect_.verdict == Verdict::kGivenUp; }
  ReplicaRepair& repair() { return repair_; }
  // Kept by the scrubbers. It is here so that it follows a move, and does not pass to a later replica of this name.
  struct Verification {
    bool requested = false;
    bool found_damage = false;  // since the last request
  };
  Verification& verification() { return verification_; }

  // Begins to read a segment again if the log has met a read error.
  void WatchReadErrors();
  // See RangeRepair::OnFileMissing. Returns whether the log has damage there now.
  bool OnFileMissing(int64_t offset);
  // The leader's answer to a fetch at from().
  void OnAnswer(const protocol::FetchResponse::Responses::Partitions& answer);
  // The log was truncated or replaced, so what was found out about its segments no longer holds.
  void Reset();

  // Reads what the log had at the start and nobody else may have, so that damage there is known. False: a shortage
  // prevented it, uncommitted records have a read error, or that damage is still being repaired.
  bool ProveOldRecords();

 private:
  enum class Verdict : uint8_t { kUndecided, kBad, kLeaderHasIt, kGivenUp };
  struct Suspect {
    std::string path;
    int64_t from = -1;
    uint64_t position = 0;  // the bytes before it were readable
    absl::Duration failing_since = absl::InfiniteDuration();
    Verdict verdict = Verdict::kUndecided;
  };
  struct Reread;

  static Reread ReadAgain(storage::FileSystem* files, const std::string& path, uint64_t position);
  // `leader_has_it`: that was known before the read began.
  void OnReread(const Reread& reread, bool leader_has_it);

  Partition& partition_;
  ReplicaLog& replica_log_;
  Surroundings& surroundings_;
  ReplicaRepair repair_;
  int64_t unproven_end_;  // what is below it and above the high watermark was not read since the start
  Suspect suspect_;
  Verification verification_;
  std::unique_ptr<TaskScope> watching_;  // null: no read is under way or scheduled
};

}  // namespace synod::broker::replication
