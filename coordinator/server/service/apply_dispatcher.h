// Passes the results of applied commands to the clients and tasks that wait for them.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/server/service/connection_dispatcher.h"
#include "coordinator/server/service/leader/leader_tasks.h"
#include "coordinator/server/service/unary_calls.h"
#include "coordinator/server/service/watches/watch_streams.h"

namespace synod::service {

// The methods correspond to those of statemachine::ApplyObserver; a command's OnSession calls precede its OnCommand.
// Invariant: a client gets a command's watch events, then its reply, then the replies to the reads that waited for it,
// all before the next command is applied (L3, W2).
class ApplyDispatcher {
 public:
  struct Dependencies {
    const Clock& clock;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
    ConnectionTable& connections;
    Liveness& liveness;
    const LeaderChannel& leader;
    WatchStreams& streams;
    SessionWatches& watches;
    ConnectionLifecycle& lifecycle;
    SessionPipeline& pipeline;
    Handshake& handshake;
    UnaryCalls& calls;
    LeaderTasks& leader_tasks;
    ConnectionDispatcher& all_connections;
  };
  explicit ApplyDispatcher(const Dependencies& deps) : deps_(deps) {}

  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                 const std::vector<tree::Event>& events);
  void OnSessionGranted(const statemachine::SessionGrant& grant, ConnectionId granted_to);
  void OnSessionClosing(SessionId session, bool expired);
  void OnSessionEnded(SessionId session, bool expired);
  void OnQuotaExceeded(const tree::QuotaExcess& excess);
  void OnInstalled();

 private:
  void DeliverOutcome(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void ResumeCatchingUp();

  const Dependencies deps_;
  ConnectionId close_to_finish_;  // whose last ephemeral node the current command deleted; 0: none
};

}  // namespace synod::service
