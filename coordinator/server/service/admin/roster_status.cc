#include "coordinator/server/service/admin/roster_status.h"

#include <algorithm>

#include "coordinator/base/server_number.h"
#include "coordinator/state/statemachine/config_node.h"

namespace synod::service {
namespace {

bool HasItsPlace(const node::Seed& seed, const consensus::Configuration& configuration) {
  const consensus::Member* member = configuration.Find(seed.server);
  return member != nullptr &&
         (member->role == consensus::MemberRole::kVoter || seed.role == consensus::MemberRole::kLearner);
}

RosterServerStatus StatusOfServer(ServerId self, const node::Seed& seed, const node::NodeStatus& status) {
  RosterServerStatus out;
  out.server = seed.server;
  out.address = seed.address;
  out.observer = seed.role == consensus::MemberRole::kLearner;
  out.leaving = node::FindServer(status.roster.goal(), seed.server) == nullptr;
  out.connected =
      seed.server == self || std::binary_search(status.connected.begin(), status.connected.end(), seed.server);
  if (seed.server == self && status.core.role == consensus::Role::kLeader) out.match = status.core.synced;
  bool guest = false;  // it may stand beside the storage that it replaces (D10)
  bool active = false;
  for (const consensus::PeerProgress& peer : status.core.peers) {
    if (peer.identity.server != seed.server || guest) continue;
    guest = peer.guest;
    active = peer.recently_active;
    out.match = peer.match;
  }
  const consensus::Member* member = status.configuration.Find(seed.server);
  if (member != nullptr && !guest && (out.leaving || HasItsPlace(seed, status.configuration))) {
    out.state = member->role == consensus::MemberRole::kVoter ? "voter" : "observer";
  } else {
    out.state = out.connected && active ? "catching up" : "pending";
  }
  return out;
}

}  // namespace

RosterStatus RosterStatusOf(ServerId self, const node::NodeStatus& status, const statemachine::StateMachine& state) {
  const node::RosterView& view = status.roster;
  RosterStatus out;
  out.online = view.state.online();
  out.changing = view.state.changing();
  out.stalled = view.state.stalled;
  out.removed = status.removed;
  out.version = out.online ? view.state.version : statemachine::ConfigNodeVersion(state.tree());
  out.lines = out.online ? view.state.lines : state.Setting(statemachine::kMembershipSetting).value_or("");
  out.target_lines = view.state.target;
  for (const node::Seed& seed : view.target) out.servers.push_back(StatusOfServer(self, seed, status));
  for (const node::Seed& seed : view.servers) {
    if (node::FindServer(view.target, seed.server) == nullptr)
      out.servers.push_back(StatusOfServer(self, seed, status));
  }
  std::sort(out.servers.begin(), out.servers.end(),
            [](const auto& a, const auto& b) { return ServerNumber(a.server) < ServerNumber(b.server); });
  return out;
}

size_t CountPending(const node::NodeStatus& status) {
  size_t pending = 0;
  for (const node::Seed& seed : status.roster.goal()) pending += HasItsPlace(seed, status.configuration) ? 0 : 1;
  return pending;
}

}  // namespace synod::service
