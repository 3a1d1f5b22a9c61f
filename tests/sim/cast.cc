#include "tests/sim/cast.h"

#include <algorithm>

namespace synod::sim {

SimServer* Cast::Leader() const {
  for (const auto& server : servers) {
    if (server->up() && server->node()->leading()) return server.get();
  }
  return nullptr;
}

bool Cast::Listed(const SimServer& server) const {
  return !changes_roster || (Leader() != nullptr && Leader()->node()->Status().roster.Lists(server.id()));
}

int Cast::Voters() const {
  if (!changes_roster) return voters;
  return Healthy() ? static_cast<int>(Leader()->node()->Status().configuration.VoterCount()) : 0;
}

bool Cast::Complete(const node::NodeStatus& status) const {
  size_t members = 0;
  for (const auto& server : servers) {
    const node::Seed* const line = node::FindServer(status.roster.servers, server->id());
    if (line == nullptr) continue;
    if (!server->up() || !status.configuration.IsMember(server->identity())) return false;
    const consensus::Member& member = *status.configuration.Find(server->id());
    if (member.role != line->role || member.address != line->address) return false;
    ++members;
  }
  return !status.roster.state.changing() && members == status.configuration.members.size();
}

bool Cast::Healthy() const {
  const SimServer* const leader = Leader();
  if (leader == nullptr) return false;
  const LogIndex commit = Leader()->node()->Status().core.commit;
  return std::all_of(servers.begin(), servers.end(), [&](const auto& server) {
    if (!Listed(*server)) return true;
    if (!server->up() || server->paused()) return false;
    const node::NodeStatus status = server->node()->Status();
    return status.started && status.core.damaged.empty() && status.core.vote_end.index == status.core.last &&
           Complete(status) && status.core.synced >= commit;
  });
}

void Cast::Broken(const std::weak_ptr<void>& incarnation) const {
  for (const auto& client : clients) client->Broken(incarnation);
  for (const auto& follower : followers) follower->Broken(incarnation);
}

}  // namespace synod::sim
