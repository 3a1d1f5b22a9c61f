// When a replica syncs its log, and what it stores besides the records (B33, B34).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

class LogDirectory;
class Partition;

// Owned by its Partition. Loop thread only.
class ReplicaSyncs {
 public:
  // `on_start_synced` runs when a new start offset is durable.
  ReplicaSyncs(Partition* partition, std::function<void()> on_start_synced)
      : partition_(partition), on_start_synced_(std::move(on_start_synced)) {}

  // See Partition::Sync.
  void Sync(absl::AnyInvocable<void()> done);
  // The log's synced offset, without the batches that wait for the journal. A sync that was requested before they were
  // appended may have covered them, but recovery would still truncate them (B33).
  int64_t DurableOffset() const;
  // Whether the whole log is synced. If not, it sees to it that a sync is under way.
  bool CatchUp();
  void SyncStart();
  // As Partition::CheckpointIfDue. Returns whether a sync is needed to store new leader epochs.
  bool RequestCheckpoint(size_t* epoch_checkpoints);
  // The syncs that wait for the journal are dropped.
  void Cancel() { scope_.Cancel(); }

 private:
  LeaderEpoch JournaledEpoch() const;
  // The journal has yet to sync the leader epoch of the last batch, which the next start would take for corrupt.
  bool LastEpochIsUnsynced() const;
  bool AwaitsJournal() const;
  void SyncAfterJournal();

  Partition* const partition_;
  const std::function<void()> on_start_synced_;
  std::vector<absl::AnyInvocable<void()>> held_;                                 // while AwaitsJournal()
  std::pair<LeaderEpoch, LeaderEpoch> checkpointed_epochs_{kNoEpoch, kNoEpoch};  // the replica's, and its last batch's
  // JournaledEpoch() as last seen. It only rises within one directory, and every sync would otherwise look it up.
  mutable LeaderEpoch journaled_epoch_ = kNoEpoch;
  mutable const LogDirectory* journaled_in_ = nullptr;
  bool catching_up_ = false;
  TaskScope scope_;
};

// After recovery: the offset of a last batch whose leader epoch this broker has never seen, which must be truncated.
// `altered`: the ensemble has not seen that epoch either.
std::optional<int64_t> FindUnknownEpoch(const Partition& partition, bool altered, EventLog* events);

}  // namespace synod::broker::replication
