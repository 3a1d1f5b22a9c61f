#include "tests/sim/cast.h"

#include <algorithm>

namespace synod::sim {

SimServer* Cast::Leader() const {
  for (const auto& server : servers) {
    if (server->up() && server->node()->leading()) return server.get();
  }
  return nullptr;
}

bool Cast::Complete(const node::NodeStatus& status) const {
  return status.configuration.VoterCount() == static_cast<size_t>(voters) &&
         std::all_of(servers.begin(), servers.end(), [&](const auto& server) {
           return server->up() && status.configuration.IsMember(server->identity());
         });
}

bool Cast::Healthy() const {
  const SimServer* const leader = Leader();
  if (leader == nullptr) return false;
  const LogIndex commit = Leader()->node()->Status().core.commit;
  return std::all_of(servers.begin(), servers.end(), [&](const auto& server) {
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
