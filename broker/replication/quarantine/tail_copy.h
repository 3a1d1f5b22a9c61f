// Copies the end of a replica's log to quarantine, before records that may be committed are truncated (B28).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/partition.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Owned by its Partition, whose CheckInSync it calls when it is done. Loop thread only: the loop reads a megabyte at a
// time from memory, and the directory's worker loads and writes. After an error it tries again every second.
//
// If a follower's sound log has diverged from its leader's, the loss is reported durably first (B32).
// The copy is a log of its own, without the records that are corrupt or in a segment that was given up.
// Invariant: it has a name that a start removes until it is complete and synced, and done() only once its final name is
// durable.
class TailCopy {
 public:
  // Begins at the batch that holds `from`. The pointers must outlive it.
  TailCopy(Partition* partition, Surroundings* surroundings, const LogDamage* damage, int64_t from);
  ~TailCopy() { Discard(); }
  TailCopy(const TailCopy&) = delete;

  // Whether it takes everything that the log has now from `offset` on.
  bool Covers(int64_t offset) const;
  bool done() const { return done_; }

 private:
  struct Target;
  using Step = void (TailCopy::*)();

  void ReportLoss();
  void Begin();
  void CopyNext();
  void Publish();
  void SyncName();
  void Finish();
  // Runs `work` on the worker, then `next` on the loop; after an error, `again` a second later.
  void Run(absl::AnyInvocable<absl::Status()> work, Step next, Step again);
  void RetryLater(const absl::Status& why, Step step);
  // Removes an unfinished copy.
  void Discard();

  Partition& partition_;
  Surroundings& surroundings_;
  const LogDamage& damage_;
  LogDirectory& directory_;
  const int64_t from_;
  const int64_t end_;
  const LeaderEpoch last_epoch_;
  int64_t next_ = 0;
  TopicPartition name_;  // in quarantine
  std::shared_ptr<Target> target_;
  bool done_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
