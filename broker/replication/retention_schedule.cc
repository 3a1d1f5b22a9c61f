#include "broker/replication/retention_schedule.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"

namespace synod::broker::replication {
namespace {

// Checks that are closer together share a wake-up of the loop.
constexpr absl::Duration kRetentionStep = absl::Milliseconds(100);

}  // namespace

void RetentionSchedule::Check(const std::vector<std::shared_ptr<Partition>>& replicas, absl::Duration span) {
  absl::flat_hash_set<const Partition*> left;
  for (const std::weak_ptr<Partition>& replica : waiting_) left.insert(replica.lock().get());
  for (const std::shared_ptr<Partition>& replica : replicas) {
    if (!left.contains(replica.get())) waiting_.push_back(replica);
  }
  deadline_ = clock_->Monotonic() + span;
  if (!waiting_.empty()) CheckNext();
}

void RetentionSchedule::CheckNext() {
  const absl::Duration each = std::max(deadline_ - clock_->Monotonic(), absl::ZeroDuration()) / waiting_.size();
  const uint64_t timer = ++timer_;
  size_t checked = 0;
  for (; !waiting_.empty() && checked < kReplicasAtOnce && checked * each < kRetentionStep; ++checked) {
    const std::shared_ptr<Partition> replica = waiting_.front().lock();
    waiting_.pop_front();
    if (replica != nullptr && !replica->retired()) replica->Retain();
  }
  if (waiting_.empty()) return on_all_checked_();
  loop_->PostAfter(checked * each, scope_.Bind([this, timer] {
    if (timer == timer_) CheckNext();
  }));
}

}  // namespace synod::broker::replication
