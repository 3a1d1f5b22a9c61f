// Lets the event loop's own thread make a blocking call, and runs the loop elsewhere if that call takes long.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::process {

// Handing a call to another thread and its result back costs two wake-ups, which on a virtual machine take about as
// long as a sync of a fast disk. With this class a quick call costs none, and one that hangs still stalls nothing.
//
// The loop runs on one thread at a time, and changes threads only between iterations.
class StandbyThread {
 public:
  // The standby takes over when a call has lasted `delay`. `loop` must outlive it.
  static absl::StatusOr<std::unique_ptr<StandbyThread>> Start(Loop* loop, absl::Duration delay);
  ~StandbyThread();
  StandbyThread(const StandbyThread&) = delete;

  // On the loop. Runs `call` on the thread of Loop::Run after the current iteration, and then `done` on the loop. The
  // loop may run during `call`, which therefore must not use its state. REQUIRES available().
  void RunAfterIteration(Task call, Task done);
  // On the loop. False from RunAfterIteration until its `done` begins.
  bool available() const { return !busy_; }

 private:
  StandbyThread(Loop* loop, absl::Duration delay, int timer);

  void CallWithStandby(Task& call);
  void SetTimer(absl::Duration delay) const;
  void Stand();

  Loop* const loop_;
  const absl::Duration delay_;
  const int timer_;
  bool busy_ = false;
  std::mutex mutex_;                    // held by the standby while it runs the loop, and guards `in_call_`
  bool in_call_ = false;                // the loop's own thread has left the loop
  std::atomic<bool> returned_ = false;  // it wants the loop back
  std::atomic<bool> stopping_ = false;
  std::thread thread_;  // last: it uses all of the above
};

}  // namespace synod::process
