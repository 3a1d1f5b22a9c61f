// The parts of Node that fence a superseded ensemble (K4) and an old copy of a data directory (K8).
#include <utility>

#include "coordinator/raft/node/node.h"

namespace synod::node {

void Node::OnLineage(EnsembleId ensemble, const interfaces::Lineage& lineage) {
  if (fatal_ || !Durable(member_.OnLineage(ensemble, lineage)) || !member_.lineage().superseded() || !core_) return;
  // As if the process had been restarted: a superseded server has no core.
  const consensus::RoleChange no_leader{consensus::Role::kFollower, core_->term(), ServerId(0)};
  Stop();
  core_.reset();
  if (stop_done_) deps_.loop->Post(std::exchange(stop_done_, nullptr));
  deps_.observer->OnRoleChange(no_leader);
  barriers_.FailUnconfirmed();
}

interfaces::ProbeReply Node::OnProbe() const {
  interfaces::ProbeReply reply;
  reply.ensemble = member_.ensemble();
  reply.lineage = member_.lineage();
  if (core_) reply.last = core_->Status().vote_end;
  // A leader steps down when it loses its quorum.
  const bool hears_leader = Now() - leader_heard_ < config_.tick * config_.core.election_ticks_max;
  reply.has_quorum = leading() || (leader() != ServerId(0) && hears_leader);
  return reply;
}

void Node::Handle(const consensus::Identity& from, interfaces::Acknowledged notice) {
  absl::Status status = stale_copies_.Check(from.server, notice);
  if (status.ok() || !deps_.mark_stale_copy) return;
  if (Durable(deps_.mark_stale_copy())) Fatal(std::move(status));
}

}  // namespace synod::node
