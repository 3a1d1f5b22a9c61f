// The roster and the target as the node uses them: ids, roles and peer addresses.
#pragma once

#include <string_view>
#include <vector>

#include "coordinator/raft/interfaces/roster_state.h"
#include "coordinator/raft/node/formation.h"

namespace synod::node {

// Null if the server is not among them.
const Seed* FindServer(const std::vector<Seed>& servers, ServerId server);

struct RosterView {
  interfaces::RosterState state;
  std::vector<Seed> servers;  // before the first online change: the lines of this server's file
  std::vector<Seed> target;   // while a change is in progress

  // `file`: the server.N lines. Lines that do not parse give no servers.
  static RosterView Of(std::string_view encoded_state, const std::vector<Seed>& file);

  // What the leader moves the configuration toward.
  const std::vector<Seed>& goal() const { return state.changing() ? target : servers; }
  // Whether the server is in the roster or the target.
  bool Lists(ServerId server) const {
    return FindServer(servers, server) != nullptr || FindServer(target, server) != nullptr;
  }
};

}  // namespace synod::node
