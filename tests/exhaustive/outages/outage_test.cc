// B31: every outage of plan.h, judged as outage_run.h says. SYNOD_OUTAGE=NUMBER runs one, with the brokers' logs.
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/exhaustive/outages/outage_run.h"
#include "tests/exhaustive/outages/plan.h"
#include "tests/sim/apart.h"
#include "tests/support/search_share.h"

namespace synod::sim {
namespace {

constexpr size_t kMostFailures = 20;

bool IsChosen(size_t number) {
  if (const char* const only = std::getenv("SYNOD_OUTAGE")) return number == std::strtoull(only, nullptr, 10);
  // The modulus is prime, so a sample follows no period of the plans.
  return number * 37 % 101 < SearchShare<size_t>(101);
}

TEST(Outages, B31TwoOfThreeReplicasServeByThemselvesAndB26TheMostRecentLogLeads) {
  const bool replay = std::getenv("SYNOD_OUTAGE") != nullptr;
  spdlog::set_level(replay ? spdlog::level::info : spdlog::level::off);
  const std::vector<Shutdown> shutdowns = AllShutdowns();
  const std::vector<Restart> restarts = AllRestarts();
  RunCounts total;
  for (size_t i = 0; i < shutdowns.size(); ++i) {
    std::vector<size_t> chosen;
    for (size_t number = i * restarts.size(); number < (i + 1) * restarts.size(); ++number) {
      if (IsChosen(number)) chosen.push_back(number);
    }
    if (chosen.empty()) continue;
    OutageRun outage(/*seed=*/i + 1);
    ASSERT_EQ(outage.ShutDown(shutdowns[i]), "") << shutdowns[i].ToString() << "\nSYNOD_OUTAGE=" << chosen.front();
    for (const size_t number : chosen) {
      const Restart& restart = restarts[number % restarts.size()];
      const RunResult result = RunApart([&](const RunOptions&) { return outage.StartAgain(restart); }, {});
      ++total["outages"];
      for (const auto& [name, count] : result.counts) total[name] += count;
      if (result.failure.empty()) continue;
      ADD_FAILURE() << absl::StrCat("SYNOD_OUTAGE=", number, ": ", result.failure, "\n  ", shutdowns[i].ToString(),
                                    "; ", restart.ToString());
      ASSERT_LT(++total["failures"], kMostFailures) << "the search ends here";
    }
  }
  std::printf("%s\n", ToString(total).c_str());
  ASSERT_GT(total["outages"], 0U);
  if (replay) return;
  for (const char* must : {"due at once", "due after a timeout", "waiting", "permitted losses", "losses with evidence"})
    EXPECT_GT(total[must], 0U) << must;
}

}  // namespace
}  // namespace synod::sim
