// What this server knows about the quorum: whether it is ready, how stale its state may be, and read-only mode.
#pragma once

#include "absl/time/time.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/service.h"

namespace synod::service {

// Invariant: the server is in read-only mode only while no leader is available.
class QuorumMonitor {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const statemachine::StateMachine& state;
    LeaderChannel& leader;
  };
  explicit QuorumMonitor(const Dependencies& deps) : deps_(deps) {}

  // Call periodically. Enters read-only mode if it is enabled and the leader has been missing for long enough.
  void Update(const node::NodeStatus& status, absl::Duration now);
  // Leaves read-only mode and makes a probe due. Returns whether the server was in read-only mode.
  bool OnLeaderAvailable();
  // If a probe is due, checks with a read barrier that a quorum confirms the leader and that this server is current.
  void Probe(absl::Duration now);

  bool read_only() const { return read_only_; }
  // Whether a leader is available and a recent probe has passed.
  bool Confirmed(absl::Duration now) const;
  // The time since this server last heard from a leader, for local reads (W1).
  absl::Duration StateAge(absl::Duration now) const { return age_ + (now - age_measured_at_); }

  void CheckInvariants() const { SYNOD_CHECK(!read_only_ || !deps_.leader.available()); }

 private:
  const Dependencies deps_;
  bool read_only_ = false;
  absl::Duration last_probe_ = -absl::InfiniteDuration();
  absl::Duration confirmed_at_ = -absl::InfiniteDuration();  // when the last probe that passed was started
  absl::Duration age_ = absl::InfiniteDuration();
  absl::Duration age_measured_at_;
};

}  // namespace synod::service
