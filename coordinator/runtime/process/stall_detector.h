// Warns in the log when the event loop is blocked or a disk sync hangs.
#pragma once

#include <optional>

#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/stall_tracker.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/process/worker_thread.h"

namespace synod::process {

// The tracker to give to a server's sync threads.
StallTracker NewSyncTracker(const Clock* clock);

// Times a heartbeat timer on the loop, which costs the handlers nothing and also notices a pause of the whole process.
// A thread of its own reports a loop or a sync that is still stuck. Create it on the loop's thread just before the loop
// runs, and destroy it there when the loop has stopped.
class StallDetector {
 public:
  // The arguments must outlive the detector.
  StallDetector(Executor* loop, const Clock* clock, StallTracker* syncs);

 private:
  void Heartbeat();
  void ReportHangs();

  Executor* const loop_;
  StallTracker* const syncs_;
  StallTracker heartbeats_;
  std::optional<StallTracker::Operation> until_next_heartbeat_;
  TaskScope scope_;
  WorkerThread watchdog_;  // last: it uses the trackers
};

}  // namespace synod::process
