// Many deadlines of which few pass: of requests that wait. One timer of the loop serves them all, as an Executor cannot
// take one back.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker {

// Loop thread only.
class Deadlines {
 public:
  using Id = std::pair<absl::Duration, uint64_t>;  // when, and a number; {} is none

  Deadlines(const Clock* clock, Executor* loop) : clock_(clock), loop_(loop) {}
  Deadlines(const Deadlines&) = delete;

  // Runs `task` on the loop when `wait` has passed from now, never inside this call.
  Id After(absl::Duration wait, Task task);
  // It will not run. One that ran, or none: nothing happens.
  void Cancel(Id id) { tasks_.erase(id); }
  size_t size() const { return tasks_.size(); }

 private:
  void Arm();
  void Run();

  const Clock* const clock_;
  Executor* const loop_;
  absl::btree_map<Id, Task> tasks_;
  absl::Duration armed_ = absl::InfiniteDuration();  // when the earliest timer of ours fires
  uint64_t next_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker
