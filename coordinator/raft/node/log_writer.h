// Appends to the log and decides when it is synced and when a sync mark is written (D3, L8).
#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/interfaces/log_storage.h"

namespace synod::node {

// Loop only. Invariant: at most one sync is in flight. Every error is the log's, and fatal for the server.
class LogWriter {
 public:
  using SyncCallback = std::function<void(const absl::StatusOr<interfaces::SyncDone>&)>;

  // A sync that takes longer than `stall_after` counts as stalled.
  LogWriter(interfaces::LogStorage* log, const Clock* clock, absl::Duration stall_after, SyncCallback synced);

  // Also starts a sync, if none is in flight.
  absl::Status Append(absl::Span<const consensus::Entry> entries, LogIndex commit);
  void MaybeSync();
  // Writes one mark after the log has become idle. That includes the entries found at startup.
  absl::Status MaybeWriteMark(absl::Duration now, LogIndex commit);
  // Whether the sync in flight is stalled. Logs a warning the first time.
  bool CheckStalled(absl::Duration now);
  absl::Duration sync_started() const { return sync_started_; }
  // Of the entries that were appended and whose sync has not ended.
  uint64_t unsynced_bytes() const { return syncing_bytes_ + waiting_bytes_; }
  // No callback runs afterwards.
  void Stop() { scope_.Cancel(); }

 private:
  interfaces::LogStorage* const log_;
  const Clock* const clock_;
  const absl::Duration stall_after_;
  const SyncCallback synced_;
  absl::Duration last_append_;
  absl::Duration sync_started_;
  uint64_t syncing_bytes_ = 0;
  uint64_t waiting_bytes_ = 0;
  bool mark_written_ = false;
  bool stall_logged_ = false;
  TaskScope scope_;
};

}  // namespace synod::node
