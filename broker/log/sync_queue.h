// Syncs the logs of all partitions (B6). Each log has one sync at a time, of all that came to it while the one before
// ran; logs do not wait for each other.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::log {

// Loop thread only. Partitions must call Forget before they are destroyed.
class SyncQueue {
 public:
  // Rounds that run at once. More let files wait for each other in the disk.
  static constexpr size_t kRoundsAtOnce = 2;

  // `on_fatal` is told of a failed sync, once; nothing is counted as synced after it (D12). The runner is given several
  // rounds at once (as storage::SyncPool takes them). A round that meets a shortage before it syncs something goes on a
  // little later, on `loop`. `files` bounds how many descriptors a round holds. All must outlive this object.
  SyncQueue(storage::SyncRunner* runner, LogFiles* files, Executor* loop,
            absl::AnyInvocable<void(absl::Status)> on_fatal);
  // Syncs what `log` holds now; `done` runs on the loop, never inside this call, when log->synced_offset() covers it,
  // or as much of it as was not truncated meanwhile. Several calls for one log before its turn cost one sync; one with
  // nothing to sync costs none.
  void Sync(PartitionLog* log, absl::AnyInvocable<void()> done);
  // What was asked for `log` is dropped; its `done` never runs.
  void Forget(PartitionLog* log);
  // As after a failed sync: nothing is counted as synced until Resume.
  void Suspend() { failed_ = true; }
  // REQUIRES: all logs are forgotten, and the runner has finished.
  void Resume();
  // Rounds run and files synced since the start.
  uint64_t rounds() const { return rounds_; }
  uint64_t files() const { return files_; }
  // Not from within a callback.
  void CheckInvariants() const;

 private:
  struct Entry {
    PartitionLog* log = nullptr;  // null: forgotten
    std::vector<absl::AnyInvocable<void()>> done;
    PartitionLog::SyncWork work;
    bool begun = false;  // BeginSync has given `work`
    // Seen by the threads that sync: a log that was forgotten may have been deleted, and its directory be gone.
    std::shared_ptr<std::atomic<bool>> forgotten = std::make_shared<std::atomic<bool>>(false);
  };
  // Logs whose syncs begin and end together: one, unless many wait.
  using Round = std::vector<Entry>;

  void BeginRounds();
  Round TakeShare();
  void Run(std::list<Round>::iterator round);
  // `incomplete`: something was left out for a shortage.
  void Finish(std::list<Round>::iterator round, absl::Status status, bool incomplete);
  void Fail(absl::Status status);

  storage::SyncRunner* const runner_;
  LogFiles* const log_files_;
  Executor* const loop_;
  absl::AnyInvocable<void(absl::Status)> on_fatal_;
  std::vector<Entry> waiting_;                        // in the order of asking
  absl::flat_hash_map<PartitionLog*, size_t> place_;  // in waiting_
  std::list<Round> running_;
  absl::flat_hash_set<PartitionLog*> syncing_;  // those in running_
  bool failed_ = false;
  uint64_t resumptions_ = 0;
  uint64_t rounds_ = 0;
  uint64_t files_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::log
