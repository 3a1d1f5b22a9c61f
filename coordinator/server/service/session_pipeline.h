// Takes a session's requests and pings and decides when each is answered (S6, S9, L3).
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "coordinator/base/clock.h"
#include "coordinator/server/service/session_responder.h"
#include "coordinator/server/service/session_writer.h"

namespace synod::service {

// Invariants: a session's requests are answered in the order in which they arrived; a read sees the session's earlier
// writes and none of its later ones. Any method may close the connection that it works on.
class SessionPipeline {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
    ConnectionTable& connections;
    Liveness& liveness;
    FlowControl& flow;
    LeaderChannel& leader;
    ConnectionLifecycle& lifecycle;
    ReadTurns& turns;
    SessionResponder& responder;
    SessionWriter& writer;
  };
  explicit SessionPipeline(const Dependencies& deps) : deps_(deps) {}

  // As in Service.
  void Submit(ConnectionId id, absl::Span<Request> requests, Sequence confirmed_below);
  void Ping(ConnectionId id, uint64_t ping);

  // Answers what is ready at the front of the queue, sends what may be sent, and updates flow control.
  void Advance(ClientConnection& connection) { Advance(connection, Sequence(0)); }

  void OnPingConfirmed(ClientConnection& connection, uint64_t ping);
  void OnReadTurn(ConnectionId id);
  // A command of the connection's session and generation was applied.
  void OnWriteApplied(ClientConnection& connection, const statemachine::Command& command,
                      const statemachine::Outcome& outcome);
  // Answers the CloseSession of a session whose last ephemeral node was deleted, and closes the connection.
  void FinishClose(ClientConnection& connection);
  void OnSnapshotInstalled(ClientConnection& connection);
  void OnLeaderAvailable(ClientConnection& connection, absl::Duration now);
  void CheckTimeouts(ClientConnection& connection, absl::Duration now);

 private:
  void Enqueue(ClientConnection& connection, Request& request, absl::Duration now);
  // Writes up to `in_snapshot` were applied as part of a snapshot, and are answered from the reply table (S10).
  void Advance(ClientConnection& connection, Sequence in_snapshot);
  void AnswerReady(ClientConnection& connection, Sequence in_snapshot);
  void AnswerPings(ClientConnection& connection);
  void StartBarrier(ClientConnection& connection, uint64_t position);
  void OnBarrier(ConnectionId id, uint64_t position, bool passed);
  void RetryBarriers(ClientConnection& connection);

  const Dependencies deps_;
};

}  // namespace synod::service
