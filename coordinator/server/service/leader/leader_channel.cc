#include "coordinator/server/service/leader/leader_channel.h"

#include <optional>

namespace synod::service {

void LeaderChannel::Start(NodePort* port, absl::Duration now) {
  SYNOD_CHECK(!started() && port != nullptr);
  node_ = port;
  unavailable_since_ = now;
}

bool LeaderChannel::OnRoleChange(const consensus::RoleChange& change, absl::Duration now) {
  const consensus::RoleChange before = std::exchange(role_, change);
  if (change.role == consensus::Role::kLeader && (before.role != change.role || before.term != change.term)) {
    leading_since_ = now;
  }
  return change.leader != before.leader || change.term != before.term;
}

bool LeaderChannel::OnPeerDown(ServerId peer) {
  if (peer == previous_leader_) previous_leader_ = ServerId(0);
  return peer == role_.leader;
}

void LeaderChannel::MarkAvailable() {
  available_ = true;
  previous_leader_ = node().leader();
  previous_term_ = node().term();
  deps_.liveness.LeaderChanged();
}

void LeaderChannel::MarkUnavailable(absl::Duration now) {
  if (std::exchange(available_, false)) unavailable_since_ = now;
  deps_.liveness.LeaderChanged();
}

bool LeaderChannel::SameLeaderAsBefore() const {
  return role_.leader != ServerId(0) && role_.leader == previous_leader_ && role_.term == previous_term_;
}

bool LeaderChannel::IsOwn(const statemachine::Origin& origin) const {
  return origin.request != 0 && started() && origin.server == node_->self() && origin.incarnation == deps_.incarnation;
}

bool LeaderChannel::Submit(std::string command) {
  if (deps_.flow.node_queue_full()) return false;
  const size_t bytes = command.size();
  if (node().Submit(std::move(command)) != node::SubmitResult::kQueued) {
    deps_.flow.OnNodeQueueFull();
    return false;
  }
  deps_.metrics.RecordProposal(bytes, node_->leading());
  return true;
}

void LeaderChannel::ReportLiveness(absl::Duration now) {
  if (!running() || node_->leader() == ServerId(0)) return;
  if (std::optional<std::string> report = deps_.liveness.TakeReport(now)) {
    node_->SendService(node_->leader(), *std::move(report));
  }
}

}  // namespace synod::service
