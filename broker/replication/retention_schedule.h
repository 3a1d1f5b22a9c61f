// Spreads the retention checks of a log directory's replicas over time. With evenly spread keys all of them have a
// segment to delete at the same check, and doing that at once stalls every producer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/replication/partition.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only.
class RetentionSchedule {
 public:
  // In one iteration of the loop.
  static constexpr size_t kReplicasAtOnce = 5;

  RetentionSchedule(const Clock* clock, Executor* loop, std::function<void()> on_all_checked)
      : clock_(clock), loop_(loop), on_all_checked_(std::move(on_all_checked)) {}

  // Checks `replicas` at even intervals within `span`, after those that earlier calls have left.
  void Check(const std::vector<std::shared_ptr<Partition>>& replicas, absl::Duration span);
  void Stop() { scope_.Cancel(); }

 private:
  void CheckNext();

  const Clock* const clock_;
  Executor* const loop_;
  const std::function<void()> on_all_checked_;
  std::deque<std::weak_ptr<Partition>> waiting_;  // each at most once
  absl::Duration deadline_;
  uint64_t timer_ = 0;  // only the newest one counts
  TaskScope scope_;
};

}  // namespace synod::broker::replication
