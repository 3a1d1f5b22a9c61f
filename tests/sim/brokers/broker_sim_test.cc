// The seeds of every CI run. A failure prints the line that replays it.
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <cstdio>
#include <cstdlib>
#include <string>

#include "tests/sim/apart.h"
#include "tests/sim/brokers/broker_run.h"
#include "tests/sim/brokers/loss_run.h"

namespace synod::sim {
namespace {

// SYNOD_SIM_SEEDS: sanitized builds run fewer.
uint64_t Seeds() {
  const char* seeds = std::getenv("SYNOD_SIM_SEEDS");
  return seeds == nullptr ? 200 : std::strtoull(seeds, nullptr, 10);
}

TEST(BrokerSeeds, KeepEveryPromiseUnderFaultsAndComeToRest) {
  spdlog::set_level(spdlog::level::off);
  RunCounts total;
  const uint64_t seeds = Seeds();
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const RunResult result = RunApart(RunBrokers, {seed});
    for (const auto& [name, count] : result.counts) total[name] += count;
    EXPECT_EQ(result.failure, "") << "replay: scripts/sim.sh --brokers --seed " << seed;
  }
  std::printf("%s\n", ToString(total).c_str());
  if (seeds < 20) return;
  // A run whose faults miss is no proof.
  for (const std::string must : {"crashes",
                                 "crashes set for a recovery",
                                 "power cuts",
                                 "pauses",
                                 "partitions",
                                 "controllers killed",
                                 "elections",
                                 "followers diverged",
                                 "fetches below a purged offset",
                                 "batches re-sent",
                                 "group slots moved",
                                 "members fenced",
                                 "topics deleted",
                                 "reassignments",
                                 "full disks",
                                 "descriptor shortages",
                                 "replicas quarantined",
                                 "replicas undeleted",
                                 "offsets kept",
                                 "restores",
                                 "ACL changes",
                                 "fetches allowed by ACLs",
                                 "fetches denied",
                                 "backups restored again",
                                 "brokers down during a restore"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must : {"transactions committed by protocol 1",
                                 "transactions committed by protocol 2",
                                 "transactions committed in two groups",
                                 "transactions aborted by their producer",
                                 "transactions aborted by a successor",
                                 "transactions timed out",
                                 "aborts with writes in flight",
                                 "producers fenced",
                                 "writes of fenced producers",
                                 "transactional requests repeated late",
                                 "late messages between brokers",
                                 "aborted batches skipped",
                                 "committed records compacted",
                                 "fetches limited by an open transaction",
                                 "unstable offsets refused",
                                 "replicas replayed",
                                 "producer epochs exhausted",
                                 "reused sequences refused",
                                 "producers that went on after a timeout",
                                 "full ensembles"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"running groups converted to the consumer protocol", "running groups converted to the classic protocol",
        "revocations", "commits with an older epoch accepted", "commits with an older epoch refused",
        "partitions assigned to the tenant", "fetches served by a follower",
        "partitions left out by a fetch session"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"hung directories", "frozen directories", "read-only directories", "dead directories", "unmounted directories",
        "unreadable directories", "failed reads", "single disk errors", "directories reported slow",
        "directories reported offline", "directories reopened", "replicas moved between directories",
        "brokers in maintenance"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"absent brokers", "partitions that served without a minority", "wrong clocks", "deletions of records answered",
        "logs shortened by retention", "logs shortened by age", "faults in all replicas at once",
        "faults in compacted replicas at once", "moves of damaged replicas", "gaps accepted"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"shared records delivered", "shared records delivered again", "shared records given up",
        "acknowledgements confirmed", "acknowledgements refused", "record locks expired", "record locks renewed",
        "delivery counts repeated", "share sessions lost", "share partitions that followed an election",
        "offsets skipped by share groups", "transactional batches shared", "aborted batches not shared"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  if (seeds < 100) return;
  for (const std::string must : {"share partitions reset", "share partitions restored",
                                 "share partitions of deleted topics", "gaps acknowledged"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"absent coordinators", "minorities that never returned", "power failures of all machines",
        "stops of all machines in turn", "flipped header bits", "logs without their first segments", "rollbacks",
        "rollbacks whose zxid had caught up"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must : {"outdated brokers", "outdated directories"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
  for (const std::string must :
       {"lost directories", "wiped disks", "damaged logs", "truncations of committed records", "replaced directories",
        "crashes during a move", "stored commits retried", "aborts by an operator", "transactional ids expired",
        "transactional batches in a passing topic", "unfinished transactions restored",
        "transactions aborted by the sweep", "transactions abandoned in a healthy cluster"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
}

// These seeds are short, so it runs more of them than the first test has.
TEST(BrokerSeeds, B31B32OutagesLoseOnlyWhatTheGuaranteesAllowAndReportIt) {
  spdlog::set_level(spdlog::level::off);
  RunCounts total;
  const uint64_t first = Seeds() / kLossSeedStride + 1;
  const uint64_t seeds = Seeds() * 3 / 20;
  for (uint64_t seed = first * kLossSeedStride; seed < (first + seeds) * kLossSeedStride; seed += kLossSeedStride) {
    const RunResult result = RunApart(RunBrokers, {seed});
    for (const auto& [name, count] : result.counts) total[name] += count;
    EXPECT_EQ(result.failure, "") << "replay: scripts/sim.sh --brokers --seed " << seed;
  }
  std::printf("%s\n", ToString(total).c_str());
  EXPECT_GT(total["records acknowledged"], 0u);
  if (seeds < 15) return;
  for (const std::string must :
       {"outdated brokers", "sole in-sync replicas rolled back", "old disks that must be recognized",
        "elections without an absent replica", "unclean elections", "losses by an unclean election",
        "losses reported as unclean-election", "losses reported as truncated",
        "partitions that named what they wait for", "share partitions truncated", "graceful stops of all brokers",
        "rolling restarts"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
}

TEST(BrokerSeeds, C1ToC9ALinkedClusterHasAnExactCopy) {
  spdlog::set_level(spdlog::level::off);
  RunCounts total;
  const uint64_t seeds = Seeds() / 5;
  for (uint64_t seed = 1; seed <= seeds * 4; ++seed) {
    if (seed > seeds && seed % kLossSeedStride != 0) continue;  // those are short
    const RunResult result = RunApart(RunLinkedClusters, {seed});
    for (const auto& [name, count] : result.counts) total[name] += count;
    EXPECT_EQ(result.failure, "") << "replay: scripts/sim.sh --links --seed " << seed;
  }
  EXPECT_GT(total["copied batches compared"], 0u);
  if (seeds < 20) return;
  for (const std::string must :
       {"offsets copied", "copies that started over", "failovers", "partitions rewound", "partitions copied again",
        "rewinds after a loss at the source", "recreated topics copied", "offsets that followed downwards",
        "slow responses", "links paused", "sources gone", "copied transactions aborted", "responses cut",
        "cuts between the sites", "restores", "second site: restores", "second site: power cuts"}) {
    EXPECT_GT(total[must], 0u) << must;
  }
}

TEST(BrokerSeeds, K14RestoresThatBrokersCannotSeeBreakPromises) {
  spdlog::set_level(spdlog::level::off);
  std::string failures;
  for (uint64_t seed = 1; seed < 40 && failures.empty(); seed += 4)
    failures = RunBrokersWithHiddenRestores({seed}).failure;
  std::printf("%s\n", failures.c_str());
  EXPECT_NE(failures, "");
}

TEST(BrokerSeeds, OneSeedGivesOneTrace) {
  spdlog::set_level(spdlog::level::off);
  for (uint64_t seed : {3, 16, 22}) {
    const RunResult first = RunBrokers({seed});
    const RunResult second = RunBrokers({seed});
    EXPECT_EQ(first.trace, second.trace) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_EQ(first.counts, second.counts) << "seed " << seed;
  }
}

}  // namespace
}  // namespace synod::sim
