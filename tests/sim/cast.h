// Who takes part in a simulated ensemble.
#pragma once

#include <memory>
#include <vector>

#include "coordinator/raft/node/node.h"
#include "tests/sim/sim_client.h"
#include "tests/sim/sim_follower.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {

struct Cast {
  int voters = 0;  // the first servers; others are observers
  bool changes_roster = false;
  std::vector<std::unique_ptr<SimServer>> servers;
  std::vector<std::unique_ptr<SimClient>> clients;
  std::vector<std::unique_ptr<SimFollower>> followers;

  // One that believes it leads; null: none.
  SimServer* Leader() const;
  // Whether the leader's roster or target lists the server. True of all if the roster never changes.
  bool Listed(const SimServer& server) const;
  // How many voters the ensemble is sure to have; 0 while that may be changing.
  int Voters() const;
  // The configuration equals the roster: everyone whom it lists, and who exists, is up and a member in that role, under
  // the storage it has now. One that was wiped is not yet, though it has caught up: until the membership has changed, a
  // second lost disk would be one too many.
  bool Complete(const node::NodeStatus& status) const;
  // All that are listed are members, whole, and have what is committed.
  bool Healthy() const;
  // Clients and followers hear nothing more of this server.
  void Broken(const std::weak_ptr<void>& incarnation) const;
};

}  // namespace synod::sim
