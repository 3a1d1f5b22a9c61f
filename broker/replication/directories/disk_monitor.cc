#include "broker/replication/directories/disk_monitor.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace synod::broker::replication {
namespace {

// A sync is quick if it takes less than this part of the threshold.
constexpr int kQuickPart = 5;
// Syncs are far slower than usual if they are not quick, and take so many times as long.
constexpr int kFarSlower = 4;

}  // namespace

void DiskMonitor::Run(Work work, Done done) { runner_->Run(std::move(work), Track(std::move(done))); }

void DiskMonitor::RunAll(std::vector<Work> works, Done done) {
  runner_->RunAll(std::move(works), Track(std::move(done)));
}

DiskMonitor::Done DiskMonitor::Track(Done done) {
  return scope_.Bind([this, entry = running_.insert(now_), began = clock_->Monotonic(),
                      done = std::move(done)](absl::Status status) mutable {
    running_.erase(entry);
    const absl::Duration took = clock_->Monotonic() - began;
    if (took >= threshold_ / kQuickPart / kFarSlower) long_syncs_.push_back(took);
    done(std::move(status));
  });
}

absl::Duration DiskMonitor::interval() const {
  return std::clamp(threshold_ / 5, absl::Milliseconds(10), absl::Seconds(1));
}

absl::Duration DiskMonitor::TakeSyncTime() {
  std::vector<absl::Duration> syncs = std::exchange(long_syncs_, {});
  std::ranges::sort(syncs, std::greater());
  absl::Duration spent;
  for (const absl::Duration took : syncs) {
    spent += took;
    if (spent >= threshold_ / 2) return took;
  }
  return absl::ZeroDuration();
}

// A pause of the process lengthens the syncs of one period only.
bool DiskMonitor::EndPeriod(absl::Duration usual) {
  const absl::Duration quick = threshold_ / kQuickPart;
  sync_times_ = {TakeSyncTime(), sync_times_[0], sync_times_[1]};
  // It is reported a period before it is judged, so that disks which slow down together know of each other.
  const absl::Duration lately = std::min(sync_times_[0], sync_times_[1]);
  const absl::Duration lasting = std::min(lately, sync_times_[2]);
  if (lately > 2 * reported_ || lately < reported_ / 2) reported_ = lately;
  if (slower_than_usual_ && sync_times_[0] >= quick) quick_since_ = now_;
  period_began_ = now_;
  return lasting >= quick && lasting >= kFarSlower * usual;
}

void DiskMonitor::Tick(absl::Duration usual) {
  const absl::Duration waited = idle() ? absl::ZeroDuration() : now_ - *running_.begin();  // at least
  now_ += interval();
  const bool far_slower = now_ - period_began_ >= threshold_ && EndPeriod(usual);
  if (waited >= threshold_ / kQuickPart || far_slower) quick_since_ = now_;
  if ((waited >= threshold_ || far_slower) && !std::exchange(slow_, true)) {
    slower_than_usual_ = waited < threshold_;
    NextBackOff();
  }
  if (now_ - quick_since_ >= 2 * threshold_ * back_off_) slow_ = slower_than_usual_ = false;
}

int32_t DiskMonitor::NextBackOff() {
  const bool relapse = now_ - std::exchange(fault_at_, now_) < absl::Minutes(10);
  return back_off_ = relapse ? std::min(2 * back_off_, 16) : 1;
}

}  // namespace synod::broker::replication
