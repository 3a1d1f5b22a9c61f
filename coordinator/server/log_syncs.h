// Chooses the thread on which each sync of the log runs (decision 0035).
#pragma once

#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/stall_tracker.h"
#include "coordinator/runtime/files/sync_runner.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/runtime/process/standby_thread.h"
#include "coordinator/runtime/process/worker_thread.h"

namespace synod::server {

// While the disk is fast and the loop has little else to do, the loop's own thread syncs. Otherwise a sync thread does.
// Loop only.
class LogSyncs final : public storage::SyncRunner {
 public:
  // The longest that a sync keeps the loop from running.
  static constexpr absl::Duration kStandbyDelay = absl::Milliseconds(1);

  // `on_time` is told on the loop how long each sync took. The pointers must outlive this object.
  LogSyncs(process::Loop* loop, const Clock* clock, std::function<void(absl::Duration)> on_time, StallTracker* stalls);

  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override;

 private:
  bool LoopIsQuiet();

  process::Loop* const loop_;
  const Clock* const clock_;
  const std::function<void(absl::Duration)> on_time_;
  StallTracker* const stalls_;
  absl::Duration last_took_ = absl::InfiniteDuration();
  // When the previous sync began, by the clock and by the processor time of the loop's thread.
  absl::Duration previous_start_;
  absl::Duration previous_cpu_;
  process::WorkerThread thread_;
  std::unique_ptr<process::StandbyThread> standby_;  // null if it could not be started
};

}  // namespace synod::server
