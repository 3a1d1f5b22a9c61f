// A clock and an executor that move only when a test steps them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"

namespace synod::testing {

class SteppedClock final : public Clock {
 public:
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 1700000000000 + absl::ToInt64Milliseconds(now); }
  absl::Duration now = absl::Hours(1);
};

class SteppedLoop final : public Executor {
 public:
  explicit SteppedLoop(SteppedClock* clock) : clock_(clock) {}
  void Post(Task task) override { ready_.push_back(std::move(task)); }
  void PostAfter(absl::Duration delay, Task task) override { timed_.emplace(clock_->now + delay, std::move(task)); }
  void Run() {
    while (!ready_.empty()) {
      Task task = std::move(ready_.front());
      ready_.pop_front();
      task();
    }
  }
  void Advance(absl::Duration d) {
    absl::Duration end = clock_->now + d;
    Run();
    while (!timed_.empty() && timed_.begin()->first <= end) {
      clock_->now = std::max(clock_->now, timed_.begin()->first);
      Task task = std::move(timed_.begin()->second);
      timed_.erase(timed_.begin());
      task();
      Run();
    }
    clock_->now = end;
  }
  absl::Duration now() const { return clock_->now; }
  // One posted task, if there is one; whether there was.
  bool RunOne() {
    if (ready_.empty()) return false;
    Task task = std::move(ready_.front());
    ready_.pop_front();
    task();
    return true;
  }
  // The loop hangs: time passes and nothing runs.
  void Stall(absl::Duration d) { clock_->now += d; }

 private:
  SteppedClock* clock_;
  std::deque<Task> ready_;
  std::multimap<absl::Duration, Task> timed_;
};

}  // namespace synod::testing
