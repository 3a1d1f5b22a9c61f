#include "coordinator/runtime/process/stall_detector.h"

#include "absl/time/time.h"

namespace synod::process {
namespace {

constexpr absl::Duration kSlowSync = absl::Seconds(1);  // the threshold of ZooKeeper's fsync warning
// About an election timeout. The reported time includes up to one heartbeat interval.
constexpr absl::Duration kSlowHeartbeat = absl::Milliseconds(500);
constexpr absl::Duration kHeartbeatInterval = absl::Milliseconds(100);
constexpr absl::Duration kHangCheckInterval = absl::Seconds(1);

}  // namespace

StallTracker NewSyncTracker(const Clock* clock) {
  return {clock, kSlowSync, "a disk sync", "writes wait for it, so check the load and health of the disk"};
}

StallDetector::StallDetector(Executor* loop, const Clock* clock, StallTracker* syncs)
    : loop_(loop),
      syncs_(syncs),
      heartbeats_(clock, kSlowHeartbeat, "the event loop",
                  "clients and peers wait for it, so check for CPU starvation, swapping or a slow disk") {
  Heartbeat();
  watchdog_.Post([this] { ReportHangs(); });
}

void StallDetector::Heartbeat() {
  until_next_heartbeat_.emplace(&heartbeats_);
  loop_->PostAfter(kHeartbeatInterval, scope_.Bind([this] { Heartbeat(); }));
}

void StallDetector::ReportHangs() {
  heartbeats_.ReportHang();
  syncs_->ReportHang();
  watchdog_.PostAfter(kHangCheckInterval, [this] { ReportHangs(); });
}

}  // namespace synod::process
