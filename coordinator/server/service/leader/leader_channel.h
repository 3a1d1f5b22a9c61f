// The service's path to the leader, through the local node.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "absl/time/time.h"
#include "coordinator/base/check.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/flow_control.h"
#include "coordinator/server/service/leader/liveness.h"
#include "coordinator/server/service/node_port.h"
#include "coordinator/server/service/service_metrics.h"

namespace synod::service {

// Whether a request that is not a write must pass a read barrier before it is answered.
inline bool NeedsReadBarrier(const Request& request) {
  return std::holds_alternative<Sync>(request.operation) ||
         (request.strength == ReadStrength::kLinearizable &&
          !std::holds_alternative<Unintelligible>(request.operation));
}

// Carries commands, read barriers and liveness reports, and tracks whether a leader is there to receive them.
// Invariant: available() holds from MarkAvailable until the leader or term changes or the leader disconnects. Whoever
// calls MarkAvailable then resends everything that is unanswered (S2).
class LeaderChannel {
 public:
  struct Dependencies {
    uint64_t incarnation;  // of this process
    const TaskScope& scope;
    ServiceMetrics& metrics;
    Liveness& liveness;
    FlowControl& flow;
  };
  explicit LeaderChannel(const Dependencies& deps) : deps_(deps) {}

  void Start(NodePort* port, absl::Duration now);
  void Stop() { stopped_ = true; }
  bool started() const { return node_ != nullptr; }
  bool stopped() const { return stopped_; }
  bool running() const { return started() && !stopped_; }
  NodePort& node() const {
    SYNOD_CHECK(started());
    return *node_;
  }

  // Returns whether the leader or the term is a different one.
  bool OnRoleChange(const consensus::RoleChange& change, absl::Duration now);
  // Returns whether `peer` is the leader.
  bool OnPeerDown(ServerId peer);
  void MarkAvailable();
  void MarkUnavailable(absl::Duration now);
  // Whether the leader is the one of the last MarkAvailable, in the same term and over the same connection.
  bool SameLeaderAsBefore() const;

  // Why this server serves no clients, whether it has a leader or not; empty: it does.
  const std::string& refusal() const { return refusal_; }
  void set_refusal(std::string refusal) { refusal_ = std::move(refusal); }

  bool available() const { return available_; }
  bool writable() const { return available_ && !deps_.flow.node_queue_full(); }
  absl::Duration unavailable_since() const { return unavailable_since_; }
  bool UnavailableFor(absl::Duration duration, absl::Duration now) const {
    return !available_ && now - unavailable_since_ >= duration;
  }
  // Meaningful while this server leads.
  absl::Duration leading_since() const { return leading_since_; }

  // A command that has no session is matched to its outcome by its origin.
  uint64_t NextRequestNumber() { return next_request_++; }
  statemachine::Origin OriginOf(uint64_t request) const { return {node().self(), deps_.incarnation, request}; }
  bool IsOwn(const statemachine::Origin& origin) const;

  // Returns false if the node's queue is full.
  bool Submit(std::string command);
  // Sends a report if one is due and a leader is known.
  void ReportLiveness(absl::Duration now);

  // Calls `done(bool passed)` unless the service has stopped by then.
  template <typename Done>
  void ReadBarrier(Done done) {
    node().ReadBarrier(deps_.scope.Bind(std::move(done)));
  }
  // The same for a client's request, which counts in pending_syncs().
  template <typename Done>
  void ClientReadBarrier(Done done) {
    ++pending_syncs_;
    ReadBarrier([this, done = std::move(done)](bool passed) {
      --pending_syncs_;
      done(passed);
    });
  }
  uint64_t pending_syncs() const { return pending_syncs_; }

 private:
  const Dependencies deps_;
  NodePort* node_ = nullptr;
  bool stopped_ = false;
  bool available_ = false;
  std::string refusal_;
  absl::Duration unavailable_since_;
  absl::Duration leading_since_;
  consensus::RoleChange role_;
  ServerId previous_leader_;  // as of the last MarkAvailable; 0 once it disconnected
  Term previous_term_;
  uint64_t next_request_ = 1;
  uint64_t pending_syncs_ = 0;
};

}  // namespace synod::service
