// Servers that start from one set of files at different times.
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {
namespace {

void FormWithoutPeers(uint64_t seed) {
  World world(seed);
  Random random = world.random().Fork();
  SimNetwork network(&world);
  network.distance_max = absl::Milliseconds(random.Below(30));
  ServerOptions options;
  options.node.form_without_peers = true;
  for (const uint32_t number : {0u, 1u, 300u})
    options.node.seeds.push_back(
        {ServerWithNumber(number), consensus::MemberRole::kVoter, absl::StrCat("h", number, ":1")});
  consensus::Invariants invariants;
  EventTruth truth(&world, options.watch_window_bytes);
  std::vector<std::unique_ptr<SimServer>> servers;
  for (const node::Seed& line : options.node.seeds) {
    servers.push_back(std::make_unique<SimServer>(&world, &network, &invariants, &truth, line.server, options));
    // Close to whole seconds, at which the waits of the others end.
    const absl::Duration start = absl::Seconds(random.Below(5)) + absl::Milliseconds(random.Below(40));
    world.At(start, [server = servers.back().get()] { server->Start(); });
  }
  const auto all_vote = [&] {
    std::set<EnsembleId> ensembles;
    size_t complete = 0;
    for (const auto& server : servers) {
      if (!server->up()) continue;
      const node::NodeStatus status = server->node()->Status();
      if (status.started) ensembles.insert(status.ensemble);
      if (status.configuration.VoterCount() == servers.size() && status.applied != LogIndex(0)) ++complete;
    }
    EXPECT_LE(ensembles.size(), 1u);
    return ensembles.size() > 1 || complete == servers.size();
  };
  while (!all_vote()) ASSERT_TRUE(world.now() < absl::Seconds(20) && world.Step());
  EXPECT_EQ(invariants.violation().value_or(""), "");
  for (const auto& server : servers) EXPECT_EQ(server->fatal().value_or(""), "");
}

TEST(SimulatedFormation, ServersThatReachEachOtherFormOneEnsembleEvenWithFormWithoutPeers) {  // D10
  spdlog::set_level(spdlog::level::off);
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    FormWithoutPeers(seed);
  }
}

}  // namespace
}  // namespace synod::sim
