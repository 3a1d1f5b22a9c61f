// A recorded run of an ensemble, and the same again for every sync in it, at which the process that made it ends.
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <cstdio>

#include "coordinator/base/random.h"
#include "tests/sim/sim_run.h"
#include "tests/support/search_share.h"

namespace synod::sim {
namespace {

struct History {
  uint64_t seed;
  bool syncs_fail;
};
class CrashPoints : public ::testing::TestWithParam<History> {};

uint64_t Count(const RunResult& result, const std::string& what) {
  const auto found = result.counts.find(what);
  return found == result.counts.end() ? 0 : found->second;
}

TEST_P(CrashPoints, OfEveryServerHarmNobody) {
  spdlog::set_level(spdlog::level::off);
  RunOptions options;
  options.seed = GetParam().seed;
  options.machines = 3;
  options.faults = kNoFaults;
  options.busy = absl::Milliseconds(1200);
  const RunResult recorded = RunEnsemble(options);
  ASSERT_EQ(recorded.failure, "");
  EXPECT_GT(Count(recorded, "acknowledged writes"), 20u);
  Random sample(GetParam().syncs_fail ? 2 : 1);
  uint64_t runs = 0;
  for (size_t server = 0; server < recorded.syncs.size(); ++server) {
    for (uint64_t sync = 0; sync < recorded.syncs[server]; ++sync) {
      if (sample.Below(100) >= SearchShare(100u)) continue;
      ++runs;
      options.crash_point = CrashPoint{server, sync, GetParam().syncs_fail};
      const RunResult result = RunEnsemble(options);
      ASSERT_EQ(result.failure, "") << "server " << server << ", sync " << sync << ", seed " << options.seed;
      // A spare segment holds nothing, so a server survives its failed sync (D12).
      EXPECT_GT(Count(result, "crashes") + Count(result, "kills") + Count(result, "failed spares"), 0u)
          << "server " << server << ", sync " << sync;
    }
  }
  std::printf("%zu crash points\n", static_cast<size_t>(runs));
  EXPECT_GT(runs, 0u);
}
INSTANTIATE_TEST_SUITE_P(Histories, CrashPoints, ::testing::Values(History{1, false}, History{1, true}));

}  // namespace
}  // namespace synod::sim
