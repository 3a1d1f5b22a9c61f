// What a seed is about. No two are alike: some ensembles are large, far apart or slow, some have hardly any room, some
// meet a few kinds of fault only ("swarm testing", Groce et al. 2012: what never happens together hides bugs).
#pragma once

#include <vector>

#include "coordinator/base/random.h"
#include "tests/sim/sim_client.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {

struct Scenario {
  bool changes_roster = false;  // then the last servers may be spares, which the founders do not list
  int voters = 3;               // the first servers; others are observers
  std::vector<ServerOptions> servers;
  std::vector<ClientOptions> clients;
  absl::Duration distance_max;  // between two servers, one way
  // Of the time that something must last at least, as clients count it: the servers' clocks may run fast.
  uint32_t time_per_mille = 1000;
};

// `voters` 0: drawn.
Scenario DrawScenario(int voters, Random* random);

}  // namespace synod::sim
