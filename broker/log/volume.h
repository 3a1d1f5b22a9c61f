// What the process provides for one entry of log.dirs. Each has threads of its own, so a disk that hangs blocks no
// other.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::log {

// Bounds how long the loop waits in a call of a volume's file system (B23). Loop thread only.
class StallGuard {
 public:
  virtual ~StallGuard() = default;
  // A call that takes longer is abandoned and returns DeadlineExceeded. Infinite at first.
  virtual void SetTimeout(absl::Duration timeout) = 0;
  // Waits briefly until the kernel has all writes of the loop, so that they survive the process. False: it does not.
  virtual bool Flush() = 0;
  // The disk is behind with a call of the loop. Work that can wait should not start now.
  virtual bool busy() const = 0;
  // Not OK: a call was abandoned, or a write failed after it had returned. Until Reset, every change and every sync
  // fails, on any thread, so the files are as after a crash.
  virtual absl::Status status() const = 0;
  // Clears the status. REQUIRES: !busy(), and no file that was opened before is written again.
  virtual void Reset() = 0;
  // While set, creating, renaming or removing a file may be queued like a write if the disk is slow to answer. The call
  // then returns OK, and its error becomes the status. Later calls and syncs, on any thread, see its effect; Exists
  // may not.
  virtual void SetWriteBehind(bool) {}
  // While set, other threads delete large files faster, which slows syncs more.
  virtual void SetRemovalsUrgent(bool) {}
};

// Sets write-behind for a scope. `guard` may be null.
class WriteBehind {
 public:
  explicit WriteBehind(StallGuard* guard) : guard_(guard) {
    if (guard_ != nullptr) guard_->SetWriteBehind(true);
  }
  ~WriteBehind() {
    if (guard_ != nullptr) guard_->SetWriteBehind(false);
  }
  WriteBehind(const WriteBehind&) = delete;

 private:
  StallGuard* const guard_;
};

// Runs `work` for each number below `count`, possibly on several threads, and returns one of its errors.
using ParallelFor = absl::Status (*)(size_t count, absl::FunctionRef<absl::Status(size_t)> work);
inline absl::Status ForEachInTurn(size_t count, absl::FunctionRef<absl::Status(size_t)> work) {
  absl::Status status;
  for (size_t i = 0; i < count && status.ok(); ++i) status = work(i);
  return status;
}

struct WalOptions {
  uint64_t max_bytes = 0;         // with less than two files there is no write-ahead log
  uint64_t file_bytes = 4 << 20;  // at least 1 KiB
  uint64_t seed = 0;              // of the file ids. Clients must not know it, or their records could pass for frames
};

// All pointers outlive the node.
struct Volume {
  std::string path;
  storage::FileSystem* files = nullptr;
  storage::SyncRunner* syncs = nullptr;
  Executor* worker = nullptr;   // one task at a time: removes, compacts, copies
  Executor* reads = nullptr;    // the same: reads old records
  StallGuard* guard = nullptr;  // null: calls are not bounded
  // Whether `path` holds the directory that belongs there: it may be unmounted or exchanged (B24). The error tells the
  // operator what to do. Any thread, also several at once; waits for the disk.
  std::function<absl::Status()> verify = [] { return absl::OkStatus(); };
  WalOptions wal = {};
  ParallelFor parallel_for = ForEachInTurn;
  // The `directory.id` of the directory, once `verify` has succeeded. Empty: it has none, so no counter is kept (B40).
  std::function<std::string()> id = [] { return std::string(); };
};

}  // namespace synod::broker::log
