// Passes the events that concern every connection to the Handshake or the SessionPipeline, depending on its phase.
#pragma once

#include "absl/time/time.h"
#include "coordinator/server/service/handshake.h"
#include "coordinator/server/service/session_pipeline.h"

namespace synod::service {

// Invariant: the order in which connections are visited is deterministic, so that a simulation can be replayed.
class ConnectionDispatcher {
 public:
  struct Dependencies {
    ConnectionTable& connections;
    const LeaderChannel& leader;
    SessionPipeline& pipeline;
    Handshake& handshake;
  };
  explicit ConnectionDispatcher(const Dependencies& deps) : deps_(deps) {}

  // Resends everything that is unanswered (S2). Requires that no read-only session is left.
  void OnLeaderAvailable(absl::Duration now);
  // Sends held-back commands while the node's queue has room.
  void SendHeldBack();
  void OnSnapshotInstalled();
  void CheckTimeouts(absl::Duration now);

 private:
  const Dependencies deps_;
  ConnectionId last_served_;  // SendHeldBack starts after it, so that no connection starves
};

}  // namespace synod::service
