// What the service does only while this server leads: it expires sessions and runs the LeaderDuties (S5, S6).
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/leader/leader_duties.h"
#include "coordinator/server/service/leader/session_expirer.h"
#include "coordinator/server/service/migration_gate.h"

namespace synod::service {

// Connects SessionExpirer and LeaderDuties, which are pure, to the node.
// Invariants: every decision takes effect only through the log; a liveness report is acknowledged only after a quorum
// has confirmed, since the report arrived, that this server still leads.
class LeaderTasks {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
    LeaderChannel& leader;
    const MigrationGate& migration;
  };
  explicit LeaderTasks(const Dependencies& deps);

  // Starts or stops the tasks according to the node's role.
  void Update(absl::Duration now);
  // The same after the leader became available; also drops the expiries that were decided before.
  void Restart(absl::Duration now);
  // For when mirroring begins or ends: forgets what it knew of sessions and znodes.
  void StartOver(absl::Duration now);
  // Proposes what is due. Call every ServiceConfig::expiry_tick.
  void Run(absl::Duration now);
  void OnReport(ServerId from, LivenessReport report);

  // A command was applied that no client of this server waits for.
  void OnCommandApplied(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void OnSessionGranted(const statemachine::SessionGrant& grant);
  void OnSessionClosing(SessionId session);
  void OnSessionEnded(SessionId session);
  // Call after every command. If it began to close a session, proposes the next step.
  void ContinueClosingSessions();

  // Infinite if this server does not lead or does not track the session yet.
  absl::Duration TimeUntilExpiry(SessionId session, absl::Duration now) const {
    return expirer_.Remaining(session, now).value_or(absl::InfiniteDuration());
  }

 private:
  bool Suspended() const;
  void UpdateExpirer(absl::Duration now);
  void ExpireSessions(absl::Duration now);
  void LogExpiry(SessionId session) const;
  auto Proposer() {
    return [this](std::string command) { return deps_.leader.running() && deps_.leader.Submit(std::move(command)); };
  }

  const Dependencies deps_;
  SessionExpirer expirer_;
  LeaderDuties duties_;
  std::vector<sessions::ExpiryQueue::Due> unsent_expiries_;  // the node's queue was full
  bool session_began_closing_ = false;                       // in the command that is being applied
};

}  // namespace synod::service
