#include "coordinator/server/service/admin/status_reporter.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/server/service/admin/roster_status.h"

namespace synod::service {
namespace {

std::string_view RoleName(const node::NodeStatus& status) {
  if (status.lineage.superseded()) return "superseded";
  if (status.diverged) return "diverged";
  if (!status.started) return "starting";
  switch (status.core.role) {
    case consensus::Role::kLeader:
      return "leader";
    case consensus::Role::kFollower:
      return "follower";
    case consensus::Role::kLearner:
      return "learner";
    case consensus::Role::kPreCandidate:
    case consensus::Role::kCandidate:
      return "candidate";
  }
  return "starting";
}

}  // namespace

ServiceStats StatusReporter::Stats() const {
  ServiceStats out = deps_.metrics.counters();
  out.liveness_reports_sent = deps_.liveness.reports_sent();
  out.liveness_reports_acknowledged = deps_.liveness.reports_acknowledged();
  out.connections = deps_.connections.size();
  out.sessions_served = deps_.connections.session_count();
  out.outstanding = deps_.flow.outstanding_requests();
  out.outstanding_bytes = deps_.flow.outstanding_bytes();
  out.paused_connections = deps_.flow.paused_connections();
  out.watches = deps_.watches.watch_count();
  out.watched_paths = deps_.watches.path_count();
  out.watch_streams = deps_.streams.count();
  out.pending_syncs = deps_.leader.pending_syncs();
  return out;
}

ServerStatus StatusReporter::Status() const {
  ServerStatus out;
  if (!deps_.leader.started()) return out;
  const node::NodeStatus status = deps_.leader.node().Status();
  const statemachine::StateMachine& state = deps_.state;
  out.server = deps_.leader.node().self();
  out.role = std::string(RoleName(status));
  out.term = status.core.term;
  out.leader = status.core.leader;
  out.refusal = deps_.leader.refusal();
  out.roster_servers = status.roster.servers.size();
  out.voters = status.configuration.VoterCount();
  out.pending_servers = CountPending(status);
  out.roster_changing = status.roster.state.changing();
  out.removed = status.removed;
  out.ready = out.refusal.empty() && !status.writes_stopped && deps_.quorum.Confirmed(deps_.clock.Monotonic());
  // Z4: such a server stays ready, so that it can be restarted in turn and is routed to the moment the ensemble opens.
  if (out.refusal.empty()) out.refusal = deps_.migration.Reason();
  out.migration = deps_.migration.Status();
  out.commit = status.core.commit;
  out.applied = status.applied;
  out.last = status.core.last;
  out.snapshot = status.snapshot_index;
  out.zxid = state.last_zxid();
  out.history_floor = Zxid(state.settings().history_floor);
  out.znodes = state.tree().node_count();
  out.sessions = state.sessions().count();
  out.ephemerals = state.tree().ephemeral_count();
  out.watches = deps_.watches.watch_count();
  out.connections = deps_.connections.size();
  out.memory_bytes = state.memory_bytes();
  out.window_bytes = state.window().bytes();
  out.window_begin = state.window().begin().zxid;
  out.log_bytes = status.log_bytes;
  out.snapshot_damaged = status.snapshot_damaged;
  out.snapshot_bytes = status.snapshot_bytes;
  out.ensemble = status.ensemble;
  out.lineage = status.lineage.IdOr(status.ensemble);
  out.superseded = status.lineage.superseded();
  out.diverged = status.diverged;
  out.unloaded = !state.loaded();
  out.diverged_peers = status.diverged_peers;
  out.outrun_peers = status.outrun_peers;
  out.waiting_to_serve = deps_.founding.closed();
  out.fence_wait_remaining = deps_.founding.Remaining(deps_.clock.Monotonic());
  out.state_machine_version = state.version_in_force();
  out.slow_sync_ms = status.slow_sync_ms;
  out.damaged_records = status.core.damaged.size();
  out.writes_stopped = status.writes_stopped;
  out.refusing_growth = status.refusing_growth;
  out.read_only = out.refusal.empty() && deps_.quorum.read_only();
  out.approximate_data_bytes = state.tree().data_bytes();
  if (deps_.leader.node().leading()) out.leader_uptime = deps_.clock.Monotonic() - deps_.leader.leading_since();
  return out;
}

std::vector<MemberStatus> StatusReporter::Members() const {
  std::vector<MemberStatus> members;
  if (!deps_.leader.started()) return members;
  const node::NodeStatus status = deps_.leader.node().Status();
  auto progress = [&](ServerId server) -> const consensus::PeerProgress* {
    for (const consensus::PeerProgress& p : status.core.peers) {
      if (p.identity.server == server) return &p;
    }
    return nullptr;
  };
  auto connected = [&](ServerId server) {
    return server == deps_.leader.node().self() ||
           std::binary_search(status.connected.begin(), status.connected.end(), server);
  };
  for (const consensus::Member& member : status.configuration.members) {
    MemberStatus out;
    out.server = member.identity.server;
    out.storage = member.identity.storage;
    out.role = member.role == consensus::MemberRole::kVoter ? "voter" : "learner";
    out.address = member.address;
    out.leader = member.identity.server == status.core.leader;
    out.connected = connected(out.server);
    if (status.core.role == consensus::Role::kLeader && member.identity.server == deps_.leader.node().self()) {
      out.active = true;
      out.match = status.core.synced;
    } else if (const consensus::PeerProgress* p = progress(out.server)) {
      out.active = p->recently_active;
      out.match = p->match;
    }
    members.push_back(std::move(out));
  }
  for (const consensus::PeerProgress& p : status.core.peers) {
    if (!p.guest) continue;
    MemberStatus out;
    out.server = p.identity.server;
    out.storage = p.identity.storage;
    out.role = "guest";
    out.connected = connected(out.server);
    out.active = p.recently_active;
    out.match = p.match;
    members.push_back(std::move(out));
  }
  return members;
}

DigestStatus StatusReporter::Digest() const {
  const statemachine::StateMachine& state = deps_.state;
  return {state.applied_index(), state.last_zxid(), state.digest(), state.digest_version()};
}

std::vector<SessionStatus> StatusReporter::Sessions() const {
  const sessions::SessionTable& table = deps_.state.sessions();
  const absl::Duration now = deps_.clock.Monotonic();
  std::vector<SessionStatus> out;
  out.reserve(table.count());
  table.ForEach([&](const sessions::Session& session) {
    SessionStatus& one = out.emplace_back();
    one.session = session.id();
    one.timeout = absl::Milliseconds(session.timeout_ms());
    one.expires_in = deps_.leader_tasks.TimeUntilExpiry(session.id(), now);
  });
  return out;
}

std::vector<EphemeralsOfSession> StatusReporter::Ephemerals() const {
  const statemachine::StateMachine& state = deps_.state;
  std::vector<EphemeralsOfSession> out;
  state.sessions().ForEach([&](const sessions::Session& session) {
    std::vector<std::string> paths = state.tree().Ephemerals(session.id());
    if (!paths.empty()) out.push_back({session.id(), std::move(paths)});
  });
  return out;
}

}  // namespace synod::service
