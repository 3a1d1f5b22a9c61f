#include "broker/group/consumer/work_slices.h"

#include <utility>

namespace synod::broker::group {

bool WorkSlices::Run(absl::FunctionRef<bool(size_t*)> step) {
  bool more = true;
  while (more && work_ < kSliceWork) more = step(&work_);
  ScheduleSlice();
  return !more;
}

void WorkSlices::Await(Task resume) {
  waiting_.push_back(std::move(resume));
  ScheduleSlice();
}

void WorkSlices::ScheduleSlice() {
  if (std::exchange(scheduled_, true)) return;
  // Without a pause the next slice would run in the same turn of the loop, and responses are sent at its end.
  loop_->PostAfter(absl::Milliseconds(1), scope_.Bind([this] {
    work_ = 0;
    while (work_ < kSliceWork && !waiting_.empty()) {
      Task resume = std::move(waiting_.front());
      waiting_.pop_front();
      resume();
    }
    scheduled_ = false;
    if (work_ > 0) ScheduleSlice();
  }));
}

}  // namespace synod::broker::group
