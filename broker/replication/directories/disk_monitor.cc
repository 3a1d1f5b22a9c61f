#include "broker/replication/directories/disk_monitor.h"

#include <algorithm>
#include <utility>

namespace synod::broker::replication {

void DiskMonitor::Run(Work work, Done done) { runner_->Run(std::move(work), Track(std::move(done))); }

void DiskMonitor::RunAll(std::vector<Work> works, Done done) {
  runner_->RunAll(std::move(works), Track(std::move(done)));
}

DiskMonitor::Done DiskMonitor::Track(Done done) {
  return scope_.Bind([this, entry = running_.insert(now_), done = std::move(done)](absl::Status status) mutable {
    running_.erase(entry);
    done(std::move(status));
  });
}

absl::Duration DiskMonitor::interval() const {
  return std::clamp(threshold_ / 5, absl::Milliseconds(10), absl::Seconds(1));
}

void DiskMonitor::Tick() {
  const absl::Duration waited = idle() ? absl::ZeroDuration() : now_ - *running_.begin();  // at least
  now_ += interval();
  if (waited >= threshold_ / 5) quick_since_ = now_;
  if (waited >= threshold_ && !std::exchange(slow_, true)) NextBackOff();
  if (now_ - quick_since_ >= 2 * threshold_ * back_off_) slow_ = false;
}

int32_t DiskMonitor::NextBackOff() {
  const bool relapse = now_ - std::exchange(fault_at_, now_) < absl::Minutes(10);
  return back_off_ = relapse ? std::min(2 * back_off_, 16) : 1;
}

}  // namespace synod::broker::replication
