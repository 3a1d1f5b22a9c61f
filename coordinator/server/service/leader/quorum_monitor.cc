#include "coordinator/server/service/leader/quorum_monitor.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/log.h"

namespace synod::service {
namespace {

constexpr absl::Duration kProbeInterval = absl::Milliseconds(500);
constexpr absl::Duration kProbeValidFor = absl::Seconds(2);

}  // namespace

void QuorumMonitor::Update(const node::NodeStatus& status, absl::Duration now) {
  age_ = status.since_leader_heard;
  age_measured_at_ = now;
  if (read_only_ || !deps_.config.read_only_mode || !deps_.leader.UnavailableFor(deps_.config.hold_max, now)) return;
  if (!status.started || deps_.state.last_zxid() == Zxid(0)) return;  // there is nothing to read yet
  if (!deps_.state.loaded()) return;
  read_only_ = true;
  SLOG_WARN("entering read-only mode: no quorum for {} ms; only clients that accept read-only mode are served",
            absl::ToInt64Milliseconds(now - deps_.leader.unavailable_since()));
}

bool QuorumMonitor::OnLeaderAvailable() {
  last_probe_ = -absl::InfiniteDuration();
  if (!std::exchange(read_only_, false)) return false;
  SLOG_INFO("leaving read-only mode: a leader is available; disconnecting read-only clients so that they reconnect");
  return true;
}

void QuorumMonitor::Probe(absl::Duration now) {
  if (!deps_.leader.available() || now - last_probe_ < kProbeInterval) return;
  last_probe_ = now;
  deps_.leader.ReadBarrier([this, now](bool passed) {
    if (passed) confirmed_at_ = std::max(confirmed_at_, now);
  });
}

bool QuorumMonitor::Confirmed(absl::Duration now) const {
  return deps_.leader.running() && deps_.leader.available() && now - confirmed_at_ <= kProbeValidFor;
}

}  // namespace synod::service
