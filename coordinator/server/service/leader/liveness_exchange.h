// Receives the liveness messages that servers exchange, and acts when they fail to arrive (S6).
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/server/service/leader/leader_tasks.h"
#include "coordinator/server/service/leader/liveness.h"
#include "coordinator/server/service/session_pipeline.h"

namespace synod::service {

// Invariant: a ping of a replicated session is confirmed only by an acknowledgement from the current leader.
class LivenessExchange {
 public:
  struct Dependencies {
    const Clock& clock;
    ConnectionTable& connections;
    Liveness& liveness;
    LeaderChannel& leader;
    ConnectionLifecycle& lifecycle;
    SessionPipeline& pipeline;
    LeaderTasks& leader_tasks;
  };
  explicit LivenessExchange(const Dependencies& deps) : deps_(deps) {}

  // A malformed message is logged and dropped.
  void OnMessage(ServerId from, const std::string& bytes);
  // Closes the connections whose heartbeats the leader has not acknowledged for two thirds of the session timeout, so
  // that their clients can move to another server before the session expires.
  void CloseUnacknowledged(absl::Duration now);

 private:
  absl::Status Dispatch(ServerId from, const std::string& bytes);
  void OnAck(ServerId from, const LivenessAck& ack);

  const Dependencies deps_;
  std::vector<Liveness::Pong> pongs_;  // reused, to save allocations
};

}  // namespace synod::service
