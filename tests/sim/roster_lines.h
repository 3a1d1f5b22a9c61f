// The server lines of simulated servers.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/state/statemachine/settings.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {

inline node::Seed SeedOf(uint32_t number, consensus::MemberRole role = consensus::MemberRole::kVoter) {
  return {ServerId(number), role, absl::StrCat("h", number, ":1")};
}

inline std::string LinesOf(const std::vector<node::Seed>& seeds) {
  return absl::StrJoin(seeds, "\n", [](std::string* out, const node::Seed& seed) {
    const bool votes = seed.role == consensus::MemberRole::kVoter;
    absl::StrAppend(out, "server.", seed.server.value(), "=", seed.address, votes ? ":9:participant" : ":9:observer");
  });
}

// Gives the server a file with these lines and reconfigEnabled=true.
inline void EnableReconfig(const std::vector<node::Seed>& seeds, ServerOptions* server) {
  server->node.seeds = seeds;
  server->service.settings = {{std::string(statemachine::kMembershipSetting), LinesOf(seeds)}};
  server->service.reconfig_enabled = true;
  server->service.standalone_enabled = false;
}

}  // namespace synod::sim
