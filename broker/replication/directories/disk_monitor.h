// Decides whether a disk is slow, from how long its syncs take (B23).
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::replication {

// All syncs of a log directory pass through it. Time is counted in ticks, so a process that was paused does not blame
// its disks. Loop thread only.
class DiskMonitor final : public storage::SyncRunner {
 public:
  using Work = absl::AnyInvocable<absl::Status()>;
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // `runner` and `clock` must outlive it.
  DiskMonitor(storage::SyncRunner* runner, const Clock* clock, absl::Duration threshold)
      : runner_(runner), clock_(clock), threshold_(threshold) {}

  void Run(Work work, Done done) override;
  void RunAll(std::vector<Work> works, Done done) override;

  // Call Tick at this interval.
  absl::Duration interval() const;
  // `usual` is the reported() of most other brokers; it is infinite if there are none.
  void Tick(absl::Duration usual);
  // The sum of the intervals so far.
  absl::Duration now() const { return now_; }
  bool idle() const { return running_.empty(); }
  // From when a sync reaches the threshold, or syncs stay far slower than usual, until all have been quick for twice
  // the threshold, times NextBackOff.
  bool slow() const { return slow_; }
  // Whether it became slow only by the comparison.
  bool slower_than_usual() const { return slower_than_usual_; }
  // What its syncs keep taking, within a factor of two, so that it rarely changes. Zero if they are quick.
  absl::Duration reported() const { return reported_; }
  // Counts a fault. 1 after ten minutes without one, else twice the last result, up to 16.
  int32_t NextBackOff();

 private:
  Done Track(Done done);
  // Of this period: the disk has spent half of it in syncs that took at least so long. A few long ones do not count.
  absl::Duration TakeSyncTime();
  // Ends a period that is as long as the threshold. Returns whether the syncs stay far slower than `usual`.
  bool EndPeriod(absl::Duration usual);

  storage::SyncRunner* const runner_;
  const Clock* const clock_;
  const absl::Duration threshold_;
  absl::Duration now_;
  std::multiset<absl::Duration> running_;          // start times
  std::vector<absl::Duration> long_syncs_;         // that have ended in this period, and are long enough to be reported
  std::array<absl::Duration, 3> sync_times_ = {};  // of the last periods, the latest first
  absl::Duration period_began_;
  absl::Duration reported_;
  bool slow_ = false;
  bool slower_than_usual_ = false;
  absl::Duration quick_since_;
  absl::Duration fault_at_ = -absl::InfiniteDuration();
  int32_t back_off_ = 1;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
