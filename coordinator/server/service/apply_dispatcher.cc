#include "coordinator/server/service/apply_dispatcher.h"

#include <utility>

#include "coordinator/base/log.h"

namespace synod::service {
namespace {

// For RateGate, which paces the client's retries. A command that was refused for a shortage no longer says what it was.
void NoteOutcome(const statemachine::Command& command, tree::Error error, const Clock& clock, SessionDelay* delay) {
  if (error == tree::Error::kOk && (delay->latch_pending || delay->latch_refused) &&
      IsCreateOfLatch(command.operation)) {
    delay->latch_pending = false;
    delay->latch_refused.reset();
  }
  const bool of_ephemeral = error == tree::Error::kLimitExceeded;
  if (!of_ephemeral && error != tree::Error::kRefusedMemory && error != tree::Error::kRefusedDisk) return;
  delay->refusal = {clock.Monotonic(), of_ephemeral};
  if (of_ephemeral ? IsCreateOfLatch(command.operation) : error == tree::Error::kRefusedMemory && delay->latch_pending)
    delay->latch_refused = delay->refusal->at;
}

}  // namespace

void ApplyDispatcher::OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                                const std::vector<tree::Event>& events) {
  ++deps_.metrics.counters().commands_applied;
  if (!events.empty()) deps_.watches.Fire(events);
  deps_.streams.OnCommand(events);
  DeliverOutcome(command, outcome);
  if (close_to_finish_ != ConnectionId(0)) {
    ClientConnection* connection = deps_.connections.Find(std::exchange(close_to_finish_, ConnectionId(0)));
    if (connection != nullptr) deps_.pipeline.FinishClose(*connection);
  }
  deps_.leader_tasks.ContinueClosingSessions();
  if (deps_.handshake.CaughtUpWithAClient() || deps_.calls.CaughtUpWithACaller()) ResumeCatchingUp();
}

void ApplyDispatcher::DeliverOutcome(const statemachine::Command& command, const statemachine::Outcome& outcome) {
  if (command.sequence != Sequence(0)) {
    ClientConnection* connection = deps_.connections.FindBySession(command.session);
    if (connection == nullptr) return;
    const ReplicatedSession& session = connection->session().replicated();
    if (session.generation != command.generation) return;
    if (!outcome.repeated && !connection->options().numbers_own_writes)
      NoteOutcome(command, outcome.error, deps_.clock, &connection->session().delay);
    if (outcome.error == tree::Error::kLimitExceeded && !outcome.repeated) {
      if (const Tenant* tenant = connection->tenancy().OnEphemeralRefused())
        SLOG_WARN_LIMITED("refused a write: {}", LimitReached(*tenant, access::Resource::kEphemerals));
    }
    deps_.pipeline.OnWriteApplied(*connection, command, outcome);
    if (session.ended()) deps_.lifecycle.Close(*connection, CloseReason::kSessionClosed);
  } else if (!deps_.leader.IsOwn(command.origin)) {
    deps_.leader_tasks.OnCommandApplied(command, outcome);
  } else if (!deps_.handshake.OnCommandApplied(command.origin.request, outcome)) {
    deps_.calls.OnCommandApplied(command, outcome);
  }
}

void ApplyDispatcher::OnSessionGranted(const statemachine::SessionGrant& grant, ConnectionId granted_to) {
  deps_.leader_tasks.OnSessionGranted(grant);
  deps_.liveness.ForgetDisconnect(grant.session);  // S8
  ClientConnection* previous = deps_.connections.FindBySession(grant.session);
  if (previous != nullptr && previous->id() != granted_to) deps_.lifecycle.Close(*previous, CloseReason::kMoved);  // S4
}

// The session has more ephemeral nodes than one command deletes. The leader proposes the remaining steps.
void ApplyDispatcher::OnSessionClosing(SessionId session, bool expired) {
  deps_.leader_tasks.OnSessionClosing(session);
  deps_.liveness.ForgetDisconnect(session);
  ClientConnection* connection = deps_.connections.FindBySession(session);
  if (connection == nullptr) return;
  if (expired) return deps_.lifecycle.Close(*connection, CloseReason::kSessionExpired);
  connection->session().replicated().deleting_ephemerals = true;
}

// If the client closed the session, the OnCommand that follows sends it the last events and the reply.
void ApplyDispatcher::OnSessionEnded(SessionId session, bool expired) {
  deps_.leader_tasks.OnSessionEnded(session);
  deps_.liveness.ForgetDisconnect(session);
  ClientConnection* connection = deps_.connections.FindBySession(session);
  if (connection == nullptr) return;
  ReplicatedSession& replicated = connection->session().replicated();
  if (expired && !replicated.deleting_ephemerals) {
    return deps_.lifecycle.Close(*connection, CloseReason::kSessionExpired);
  }
  replicated.final_identities = CurrentIdentities(connection->session(), deps_.state);
  if (replicated.deleting_ephemerals) close_to_finish_ = connection->id();
}

void ApplyDispatcher::OnQuotaExceeded(const tree::QuotaExcess& excess) {
  ++deps_.metrics.counters().quota_exceeded;
  SLOG_WARN_LIMITED("quota of {} exceeded: {} nodes (limit {}), {} bytes (limit {})", excess.path, excess.count,
                    excess.count_limit, excess.bytes, excess.bytes_limit);
}

void ApplyDispatcher::OnInstalled() {
  deps_.all_connections.OnSnapshotInstalled();
  deps_.calls.OnSnapshotInstalled();
  deps_.streams.OnInstalled();
  ResumeCatchingUp();
}

void ApplyDispatcher::ResumeCatchingUp() {
  const absl::Duration now = deps_.clock.Monotonic();
  deps_.handshake.ResumeCatchingUp(now);
  deps_.calls.ResumeCatchingUp(now);
}

}  // namespace synod::service
