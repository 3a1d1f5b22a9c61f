// The log of one replica with its high watermark. It verifies both before they change, decides what a disk error means,
// and is the only code that truncates or empties the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "broker/log/partition_log.h"
#include "broker/replication/replica_syncs.h"

namespace synod::broker::replication {

class LogDamage;
class Partition;
struct Surroundings;
class TailCopy;

// Something that waits for a partition to move on: a parked fetch. Watches one partition at a time.
class PartitionObserver {
 public:
  enum class Change : uint8_t {
    kAppended,       // records, which followers may read
    kHighWatermark,  // records, which consumers may read
    kStart,          // the log begins elsewhere
    kRole,           // another leader, or another leader epoch
    kGone            // the partition is about to be destroyed, and is watched no more
  };
  // Only takes note: it reads nothing, answers nobody, and watches as before.
  virtual void OnChange(Change change) = 0;

 protected:
  ~PartitionObserver() = default;

 private:
  friend class ReplicaLog;
  size_t place_ = 0;  // in the partition's list
};

// Loop thread only. The partition owns it, and shares it only with its own parts, such as the Follower.
// Invariant: the high watermark is within the log.
class ReplicaLog {
 public:
  // `on_start_synced`: see ReplicaSyncs.
  ReplicaLog(Partition* partition, Surroundings* surroundings, std::unique_ptr<log::PartitionLog> log,
             int64_t high_watermark, std::function<void()> on_start_synced);
  ~ReplicaLog();
  ReplicaLog(const ReplicaLog&) = delete;

  log::PartitionLog* log() const { return log_.get(); }
  LogDamage& damage() const { return *damage_; }
  // `log` has the same records, and is synced.
  void Replace(std::unique_ptr<log::PartitionLog> log);

  int64_t high_watermark() const { return high_watermark_; }
  // It never lowers it, and tells no observer.
  void RaiseHighWatermark(int64_t offset);

  // ---- failures ----
  bool broken() const { return !broken_.ok(); }
  // A disk error may have left the log halfway through a change.
  bool dead() const { return dead_; }
  // Call before the log changes, or the high watermark moves to the given offset. False: broken() or dead().
  bool Intact(int64_t high_watermark);
  bool Intact() { return Intact(high_watermark_); }
  // Takes the result of a change of the log, and returns whether it is OK. After a shortage the log is intact, and
  // whoever asked tries again (B12). Any other error takes the replica or its directory offline.
  bool Succeeded(absl::Status status);
  void CheckInvariants() const;

  // ---- syncs ----
  ReplicaSyncs& syncs() { return syncs_; }
  void OnAppended();
  // A sync must come before own_offset() covers the last append.
  bool needs_sync() const { return needs_sync_; }
  int64_t own_offset() const { return needs_sync_ ? syncs_.DurableOffset() : log_->end_offset(); }

  // ---- removing and replacing records; false: it failed, or must wait ----
  // Whether the records from `offset` on are in quarantine. If not, it begins to copy them there (B28).
  bool SetAside(int64_t offset);
  void CancelSetAside();
  bool TruncateTo(int64_t offset, bool end_in_doubt = false);
  // Deletes all records. The log goes on at `offset`, or at the agreed start if that is higher.
  bool StartAnewAt(int64_t offset, const char* cause = "it does not overlap the leader's");
  // The records from `offset` to the log's start become damage.
  bool LowerStart(int64_t offset);
  // A repair is about to change its segments.
  void OnRewrite() { ++rewrites_; }
  // Counts the occasions on which bytes of its segments may have been replaced.
  uint64_t rewrites() const { return rewrites_; }
  uint64_t truncations() const { return truncations_; }

  // ---- observers ----
  void Watch(PartitionObserver* observer);
  void Unwatch(PartitionObserver* observer);
  // After kGone there are none.
  void Notify(PartitionObserver::Change change);

 private:
  absl::Status Verify(int64_t high_watermark) const;
  void Break(absl::Status why);

  Partition& partition_;
  Surroundings& surroundings_;
  std::unique_ptr<log::PartitionLog> log_;
  int64_t high_watermark_;
  std::unique_ptr<LogDamage> damage_;
  std::unique_ptr<TailCopy> tail_copy_;  // null unless a truncation waits for it
  std::vector<PartitionObserver*> observers_;
  uint64_t rewrites_ = 0;
  uint64_t truncations_ = 0;
  bool needs_sync_;
  bool dead_ = false;
  absl::Status broken_;
  ReplicaSyncs syncs_;
};

}  // namespace synod::broker::replication
