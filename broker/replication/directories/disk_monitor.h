// Decides whether a disk is slow, from how long its syncs take (B23).
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::replication {

// All syncs of a log directory pass through it. Time is counted in ticks, so a process that was paused does not blame
// its disks. Loop thread only.
class DiskMonitor final : public storage::SyncRunner {
 public:
  using Work = absl::AnyInvocable<absl::Status()>;
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // `runner` must outlive it.
  DiskMonitor(storage::SyncRunner* runner, absl::Duration threshold) : runner_(runner), threshold_(threshold) {}

  void Run(Work work, Done done) override;
  void RunAll(std::vector<Work> works, Done done) override;

  // Call Tick at this interval.
  absl::Duration interval() const;
  void Tick();
  // The sum of the intervals so far.
  absl::Duration now() const { return now_; }
  bool idle() const { return running_.empty(); }
  // From when a sync reaches the threshold until all have been quick for twice as long, times NextBackOff.
  bool slow() const { return slow_; }
  // Counts a fault. 1 after ten minutes without one, else twice the last result, up to 16.
  int32_t NextBackOff();

 private:
  Done Track(Done done);

  storage::SyncRunner* const runner_;
  const absl::Duration threshold_;
  absl::Duration now_;
  std::multiset<absl::Duration> running_;  // start times
  bool slow_ = false;
  absl::Duration quick_since_;
  absl::Duration fault_at_ = -absl::InfiniteDuration();
  int32_t back_off_ = 1;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
