#include "broker/model/deadlines.h"

#include <algorithm>

namespace synod::broker {

Deadlines::Id Deadlines::After(absl::Duration wait, Task task) {
  const Id id{clock_->Monotonic() + std::max(wait, absl::ZeroDuration()), ++next_};
  tasks_.emplace(id, std::move(task));
  Arm();
  return id;
}

void Deadlines::Arm() {
  if (tasks_.empty()) return;
  const absl::Duration first = tasks_.begin()->first.first;
  if (armed_ <= first) return;
  armed_ = first;
  loop_->PostAfter(first - clock_->Monotonic(), scope_.Bind([this, first] {
    if (armed_ == first) armed_ = absl::InfiniteDuration();
    Run();
  }));
}

void Deadlines::Run() {
  const absl::Duration now = clock_->Monotonic();
  while (!tasks_.empty() && tasks_.begin()->first.first <= now) {
    Task task = std::move(tasks_.begin()->second);
    tasks_.erase(tasks_.begin());
    std::move(task)();
  }
  Arm();
}

}  // namespace synod::broker
