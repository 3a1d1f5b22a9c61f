// Decides how the logs of one log directory become durable (B6): small appends together in the write-ahead log, and
// everything else in each log's own files.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "broker/log/sync_queue.h"
#include "broker/log/volume.h"
#include "broker/log/wal/sync_latch.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::log {

// Loop thread only. Where nothing is said, the methods are as in SyncQueue.
class GroupCommit {
 public:
  GroupCommit(storage::SyncRunner* runner, LogFiles* files, Executor* loop,
              std::function<void(const absl::Status&)> on_fatal);
  ~GroupCommit();
  GroupCommit(const GroupCommit&) = delete;

  // Begins a write-ahead log, unless the options or the disk are too small for one, and sets the guard against older
  // releases accordingly. REQUIRES: the previous one was replayed. After a shortage it can be repeated.
  absl::Status StartWal(const std::string& log_dir, WalOptions options);
  // From now on each log syncs its own files, and `done` also waits for its checkpoint.
  void StopSharing() { sharing_ = false; }
  // Leaves nothing to replay. REQUIRES: all logs are forgotten.
  absl::Status CloseWal(const std::string& log_dir, bool stays_guarded = false);

  // A checkpoint that is due may be written after `done`.
  void Sync(PartitionLog* log, absl::AnyInvocable<void()> done);
  void Forget(PartitionLog* log);
  void Suspend();
  // Without a write-ahead log.
  void Resume();
  uint64_t rounds() const { return own_syncs_.rounds() + frames_; }
  uint64_t files() const;
  void CheckInvariants() const;

 private:
  using Callbacks = std::vector<absl::AnyInvocable<void()>>;
  struct Member {
    PartitionLog* log;  // null: forgotten, or a release
    Callbacks done;
    PartitionLog::SyncPoint point;
  };

  bool CanShare(const PartitionLog& log) const;
  void SyncAlone(PartitionLog* log, Callbacks done);
  void CommitSoon();
  void Commit();
  void OnCommitted(bool durable);
  void BeginCheckpoint();
  void EndCheckpoint();
  void Fail(const absl::Status& why);

  LogFiles* const log_files_;
  Executor* const loop_;
  const std::function<void(const absl::Status&)> on_fatal_;
  SyncLatch latch_;
  SyncQueue own_syncs_;
  std::unique_ptr<WriteAheadLog> wal_;
  std::deque<PartitionLog*> waiting_;                        // for the next frame, in the order of asking
  absl::flat_hash_map<PartitionLog*, Callbacks> callbacks_;  // of those
  std::vector<Member> frame_;                                // being synced
  std::deque<PartitionLog*> checkpoints_due_;
  std::optional<PartitionLog*> checkpointing_;           // null: the pause after one
  absl::flat_hash_set<PartitionLog*> wants_checkpoint_;  // in one of those two
  bool sharing_ = false;
  bool commit_posted_ = false;
  bool failed_ = false;
  uint64_t frames_ = 0;
  uint64_t flushed_segments_ = 0;  // by earlier write-ahead logs
  TaskScope scope_;
};

}  // namespace synod::broker::log
