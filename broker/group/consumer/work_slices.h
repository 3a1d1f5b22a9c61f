// Divides the long computations of a broker's groups into slices, between which the loop serves other requests.
#pragma once

#include <cstddef>
#include <deque>

#include "absl/functional/function_ref.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::group {

// Loop thread only. Work is counted, not timed, so that the simulator repeats it; a unit is about 10 ns. All groups
// share one slice, because one change of an ACL or a topic may give work to all of them.
class WorkSlices {
 public:
  static constexpr size_t kSliceWork = 500'000;

  explicit WorkSlices(Executor* loop) : loop_(loop) {}

  // Calls `step`, which adds its work to its argument, until it returns false or the slice is used up. Returns whether
  // the steps have ended.
  bool Run(absl::FunctionRef<bool(size_t*)> step);
  // Calls `resume` in a later slice that has room. Those who wait take turns.
  void Await(Task resume);

 private:
  void ScheduleSlice();

  Executor* const loop_;
  size_t work_ = 0;  // in this slice
  std::deque<Task> waiting_;
  bool scheduled_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::group
