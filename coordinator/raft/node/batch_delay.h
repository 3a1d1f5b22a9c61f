// Decides when commands wait for a larger batch (L2). Each log entry costs every server a sync and several messages,
// so under load fewer and larger entries leave more processor time for the commands themselves.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::node {

// Loop only.
class BatchDelay {
 public:
  // With smaller entries the ensemble is lightly loaded, and nothing is delayed.
  static constexpr size_t kBusyCommands = 4;
  // Counted from the previous batch. It bounds what a distant quorum or a slow disk can add to a write.
  static constexpr absl::Duration kMaxDelay = absl::Milliseconds(3);

  // `expired` is called when a delay may have run out.
  BatchDelay(Executor* loop, const Clock* clock, std::function<void()> expired)
      : loop_(loop), clock_(clock), expired_(std::move(expired)) {}

  void OnEntryApplied(size_t commands) { busy_ = commands >= kBusyCommands; }
  // This server has proposed or forwarded a batch.
  void OnBatchSent() { deadline_ = clock_->Monotonic() + kMaxDelay; }

  // Whether the next batch should wait for the work in progress. After true, `expired` is certain to be called.
  bool ShouldWait() {
    if (!busy_) return false;
    const absl::Duration left = deadline_ - clock_->Monotonic();
    if (left <= absl::ZeroDuration()) return false;
    if (!std::exchange(timer_pending_, true)) {
      loop_->PostAfter(left, scope_.Bind([this] {
        timer_pending_ = false;
        expired_();
      }));
    }
    return true;
  }

 private:
  Executor* const loop_;
  const Clock* const clock_;
  const std::function<void()> expired_;
  bool busy_ = false;
  bool timer_pending_ = false;
  absl::Duration deadline_ = -absl::InfiniteDuration();
  TaskScope scope_;
};

}  // namespace synod::node
