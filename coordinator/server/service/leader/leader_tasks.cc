#include "coordinator/server/service/leader/leader_tasks.h"

#include <optional>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/server/service/leader/founding_gate.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::service {

LeaderTasks::LeaderTasks(const Dependencies& deps)
    : deps_(deps),
      expirer_(deps.config.expiry_tick),
      duties_({{deps.config.container_idle, deps.config.container_unused},
               deps.config.removals_per_minute,
               deps.config.settings},
              &deps.state, &deps.metrics.counters()) {}

void LeaderTasks::Update(absl::Duration now) {
  UpdateExpirer(now);
  duties_.Update(deps_.leader.node().LeadingAndCaughtUp(), deps_.leader.node().term(), now);
}

// Z4: nothing expires while the clients are kept out, and every session gets its full timeout when the ensemble opens.
bool LeaderTasks::Suspended() const {
  return deps_.migration.mirroring() || !deps_.state.Setting(FoundingGate::kSetting).value_or("").empty();
}

void LeaderTasks::UpdateExpirer(absl::Duration now) {
  const bool expires = deps_.leader.node().LeadingAndCaughtUp() && !Suspended();
  expirer_.Update(expires, deps_.leader.node().term(), deps_.state.sessions(), now);
}

void LeaderTasks::StartOver(absl::Duration now) {
  duties_.Update(/*leading_and_caught_up=*/false, deps_.leader.node().term(), now);
  Restart(now);
}

void LeaderTasks::Restart(absl::Duration now) {
  unsent_expiries_.clear();
  Update(now);
  // A new leader has taken no client's command yet, so every session that it creates finds the settings in force and
  // the servers in /zookeeper/config.
  duties_.RunSettingsOnly(Proposer());
}

void LeaderTasks::Run(absl::Duration now) {
  ExpireSessions(now);
  if (deps_.migration.mirroring()) duties_.RunWhileMirroring(deps_.leader.node().LogClockUs(), Proposer());
  if (Suspended()) return duties_.RunSettingsOnly(Proposer());
  duties_.Run(deps_.leader.node().LogClockUs(), now, Proposer());
}

// S5: an expiry names the generation that was seen, so it has no effect if the session is attached in the meantime.
void LeaderTasks::ExpireSessions(absl::Duration now) {
  if (!expirer_.active()) unsent_expiries_.clear();
  for (const sessions::ExpiryQueue::Due& due : expirer_.Due(now)) {
    LogExpiry(due.session);
    unsent_expiries_.push_back(due);
  }
  auto next = unsent_expiries_.begin();
  for (; next != unsent_expiries_.end(); ++next) {
    statemachine::Command command;
    command.operation = statemachine::ExpireSessionOp{next->session, next->seen};
    if (!deps_.leader.Submit(statemachine::EncodeCommand(command))) break;
    ++deps_.metrics.counters().sessions_expired;
  }
  unsent_expiries_.erase(unsent_expiries_.begin(), next);
}

void LeaderTasks::LogExpiry(SessionId session) const {
  const sessions::Session* stored = deps_.state.sessions().Find(session);
  if (stored == nullptr) return;
  if (expirer_.Disconnected(session)) {
    SLOG_INFO_LIMITED(
        "expiring session 0x{:x}: its client disconnected and did not reconnect in time (grace period {} ms, timeout "
        "{} ms)",
        static_cast<uint64_t>(session.value()), stored->disconnect_grace_ms(), stored->timeout_ms());
  } else {
    SLOG_INFO_LIMITED("expiring session 0x{:x}: no request or ping within its timeout of {} ms",
                      static_cast<uint64_t>(session.value()), stored->timeout_ms());
  }
}

void LeaderTasks::OnReport(ServerId from, LivenessReport report) {
  const absl::Duration arrived = deps_.clock.Monotonic();
  UpdateExpirer(arrived);
  if (!expirer_.OnReport(report, arrived)) return;
  auto acknowledge = [this, from, report = std::move(report), term = expirer_.term()](bool confirmed) {
    if (!confirmed) return;
    const absl::Duration now = deps_.clock.Monotonic();
    UpdateExpirer(now);
    if (const std::optional<LivenessAck> ack = expirer_.Judge(report, term, now)) {
      deps_.leader.node().SendService(from, EncodeAck(*ack));
    }
  };
  deps_.leader.ReadBarrier(std::move(acknowledge));
}

void LeaderTasks::OnCommandApplied(const statemachine::Command& command, const statemachine::Outcome& outcome) {
  if (duties_.active()) duties_.OnApplied(command, outcome, deps_.clock.Monotonic(), Proposer());
}

void LeaderTasks::OnSessionGranted(const statemachine::SessionGrant& grant) {
  if (expirer_.active()) expirer_.OnGranted(grant, deps_.clock.Monotonic());
}

void LeaderTasks::OnSessionClosing(SessionId session) {
  expirer_.OnEnded(session);
  duties_.OnSessionClosing(session);
  session_began_closing_ = true;
}

void LeaderTasks::OnSessionEnded(SessionId session) {
  expirer_.OnEnded(session);
  duties_.OnSessionEnded(session);
}

void LeaderTasks::ContinueClosingSessions() {
  if (std::exchange(session_began_closing_, false)) duties_.RunClosing(deps_.clock.Monotonic(), Proposer());
}

}  // namespace synod::service
