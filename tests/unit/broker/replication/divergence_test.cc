// Two crashes, of any two of three replicas, at any two moments of a stream of records: nothing acknowledged is lost,
// and all logs become one (KIP-101, KIP-279, KIP-966).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/replica_cluster.h"
#include "tests/support/search_share.h"

namespace synod::broker::replication {
namespace {

struct Blow {
  int32_t broker;
  int at_ms;
  int down_ms;
};

size_t InSync(const ReplicaCluster& cluster) {
  const auto state = cluster.State();
  return state.has_value() && state->leader != kNoBroker ? state->isr.size() : 0;
}

void StartDue(ReplicaCluster* cluster, int ms, std::vector<std::pair<int, int32_t>>* starts) {
  std::erase_if(*starts, [&](const auto& start) {
    if (start.first > ms) return false;
    cluster->Start(start.second);
    return true;
  });
}

// A record every millisecond, and the blows. Says what is wrong when all are up again; empty: nothing.
std::string Suffer(uint64_t seed, const std::vector<Blow>& blows, const BrokerOptions& options = {}) {
  ReplicaCluster cluster(seed, 3, options);
  Random random(seed);
  cluster.CreateTopic("t", {1, 2, 3});
  if (!cluster.RunUntil([&] { return InSync(cluster) == 3; })) return "no leader";
  std::vector<std::shared_ptr<ReplicaCluster::Sent>> promised;
  std::vector<std::pair<int, int32_t>> starts;
  for (int ms = 0; ms < 60 || !starts.empty(); ++ms) {
    for (const Blow& blow : blows) {
      if (blow.at_ms != ms || !cluster.up(blow.broker)) continue;
      cluster.Crash(blow.broker, sim::CrashKind::kAny);
      starts.emplace_back(ms + 1 + blow.down_ms, blow.broker);
    }
    StartDue(&cluster, ms, &starts);
    const bool all = !random.OneIn(4);
    auto sent = cluster.Send(std::to_string(ms), all ? -1 : 1);
    if (all) promised.push_back(std::move(sent));
    cluster.Run(absl::Milliseconds(1));
  }
  if (!cluster.RunUntil([&] { return InSync(cluster) == 3; }, absl::Seconds(20))) return "not all came back in sync";
  // One more record: then everybody has heard of the last leader.
  auto last = cluster.Send("last");
  for (int tries = 0; tries < 100 && !last->acknowledged(); ++tries) {
    cluster.Run(absl::Milliseconds(20));
    if (last->answered && !last->acknowledged()) last = cluster.Send("last");
  }
  if (!last->acknowledged()) return "nothing is acknowledged any more";
  const std::map<int64_t, std::string> log = cluster.Log(1);
  if (log != cluster.Log(2) || log != cluster.Log(3)) return "the logs differ";
  for (const auto& sent : promised) {
    if (!sent->acknowledged()) continue;
    auto found = log.find(sent->offset);
    if (found == log.end() || found->second != sent->value) return "lost: " + sent->value;
  }
  return "";
}

// The parameter is the first victim, so that a failure names it.
class TwoCrashes : public ::testing::TestWithParam<int32_t> {};

TEST_P(TwoCrashes, LoseNothingAcknowledged) {
  uint64_t seed = 0;
  for (int32_t second : {1, 2, 3}) {
    for (int first_at = 0; first_at < 30; first_at += 2) {
      for (int second_at = first_at; second_at < first_at + 30; second_at += 2) {
        Random random(++seed);
        if (Random(seed).Below(100) >= SearchShare(100u)) continue;
        const Blow one{GetParam(), first_at, static_cast<int>(random.Below(20))};
        const Blow two{second, second_at, static_cast<int>(random.Below(20))};
        ASSERT_EQ(Suffer(seed, {one, two}), "")
            << "seed " << seed << ": broker " << one.broker << " at " << one.at_ms << " for " << one.down_ms
            << " ms, broker " << two.broker << " at " << two.at_ms << " for " << two.down_ms << " ms";
      }
    }
  }
}

// The same test finds what it is to find: without syncs a power cut of all three loses records (KIP-966).
TEST(ThreeCrashes, LoseAcknowledgedRecordsOnlyWithoutSyncs) {
  BrokerOptions careless;
  careless.sync_before_ack = false;
  int losses = 0;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    const std::vector<Blow> blows = {{1, 40, 5}, {2, 40, 5}, {3, 40, 5}};
    EXPECT_EQ(Suffer(seed, blows), "") << "seed " << seed;
    if (!Suffer(seed, blows, careless).empty()) ++losses;
  }
  EXPECT_GT(losses, 0);
}

INSTANTIATE_TEST_SUITE_P(FirstVictim, TwoCrashes, ::testing::Values(1, 2, 3));

}  // namespace
}  // namespace synod::broker::replication
