// Replication throttles, on brokers in simulated time.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

// The parameter is the side that is throttled. Broker 1 leads; brokers 2 and 3 are down, and 200 KB behind in all.
class ThrottleTest : public ::testing::TestWithParam<std::string> {
 protected:
  static constexpr int kTopics = 4;
  static constexpr int kRecords = 25;  // of each topic
  static constexpr size_t kRecordBytes = 2000;
  static std::string Topic(int number) { return absl::StrCat("t", number); }

  void SetUp() override {
    for (int i = 0; i < kTopics; ++i) cluster_.CreateTopic(Topic(i), {1, 2, 3});
    ASSERT_TRUE(cluster_.RunUntil([&] { return AllInSync(3); }));
    cluster_.Crash(2);
    cluster_.Crash(3);
    ASSERT_TRUE(cluster_.RunUntil([&] { return AllInSync(1); }));
    cluster_.Run(absl::Milliseconds(50));
    for (int i = 0; i < kTopics * kRecords; ++i) Produce(Topic(i % kTopics), 1);
  }
  void Produce(const std::string& topic, int16_t acks) {
    const auto sent = cluster_.Send(std::string(kRecordBytes, 'v'), acks, -1, topic);
    ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }));
    ASSERT_EQ(sent->error, ErrorCode::kNone);
  }
  bool InSync(int topic, size_t replicas) const {
    const auto state = cluster_.State(Topic(topic));
    return state.has_value() && state->isr.size() == replicas;
  }
  bool AllInSync(size_t replicas) const {
    for (int i = 0; i < kTopics; ++i) {
      if (!InSync(i, replicas)) return false;
    }
    return true;
  }
  void Configure(const std::string& path, const std::map<std::string, std::string>& config) {
    cluster::Write write = cluster::Write::Put(path, cluster::EncodeConfig(config));
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  void SetRate(const std::string& entity, int64_t rate) {
    Configure(cluster::BrokerConfigPath(entity), {{GetParam() + ".replication.throttled.rate", absl::StrCat(rate)}});
  }
  void SetReplicas(int topic, const std::string& replicas) {
    Configure(cluster::TopicConfigPath(Topic(topic)), {{GetParam() + ".replication.throttled.replicas", replicas}});
  }
  void ThrottleAll(int64_t rate) {
    SetRate("<default>", rate);
    for (int i = 0; i < kTopics; ++i) SetReplicas(i, "*");
  }
  double SecondsUntilInSync(size_t replicas) {
    const absl::Duration begin = cluster_.loop.now();
    EXPECT_TRUE(cluster_.RunUntil([&] { return AllInSync(replicas); }));
    return absl::ToDoubleSeconds(cluster_.loop.now() - begin);
  }
  bool leader_side() const { return GetParam() == "leader"; }

  // With the default of 2 the high watermark would stay at 0, and an empty replica would count as in sync.
  ReplicaCluster cluster_{1, 3, {.min_insync_replicas = 1}};
};

TEST_P(ThrottleTest, AllPartitionsOfABrokerShareTheRate) {
  ThrottleAll(20'000);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(5));
  EXPECT_NEAR(static_cast<double>(cluster_.at(2).replicas->counts().replicated_bytes), 100'000, 10'000);
  for (int i = 0; i < kTopics; ++i) EXPECT_GT(cluster_.Log(2, Topic(i)).size(), 5u) << "no partition starves";
  EXPECT_NEAR(SecondsUntilInSync(2), 5.5, 1);
  EXPECT_EQ(cluster_.Log(2, Topic(0)), cluster_.Log(1, Topic(0)));
}

TEST_P(ThrottleTest, FollowersShareTheRateOfTheLeaderAndEachHasItsOwn) {
  ThrottleAll(40'000);
  cluster_.Start(2);
  cluster_.Start(3);
  EXPECT_NEAR(SecondsUntilInSync(3), leader_side() ? 10.5 : 5.5, 1);
}

TEST_P(ThrottleTest, OnlyListedReplicasAreThrottled) {
  const int throttled = leader_side() ? 1 : 2;
  SetRate("<default>", 1'000'000'000);
  SetRate(absl::StrCat(throttled), 1000);
  SetReplicas(0, absl::StrCat("0:", throttled));
  SetReplicas(1, absl::StrCat("0:3,1:", throttled));
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(2));
  EXPECT_FALSE(InSync(0, 2));
  for (int i = 1; i < kTopics; ++i) EXPECT_TRUE(InSync(i, 2)) << i;
}

TEST_P(ThrottleTest, ReplicasInSyncAreNeverThrottled) {
  cluster_.Start(2);
  SecondsUntilInSync(2);
  ThrottleAll(100);
  cluster_.Start(3);  // uses up the leader's rate
  cluster_.Run(absl::Seconds(1));
  const absl::Duration begin = cluster_.loop.now();
  for (int i = 0; i < 20; ++i) Produce(Topic(0), -1);
  EXPECT_LT(cluster_.loop.now() - begin, absl::Milliseconds(400));
  EXPECT_TRUE(AllInSync(2));
}

TEST_P(ThrottleTest, RemovingTheRateTakesEffectAtOnce) {
  ThrottleAll(0);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(3));
  EXPECT_EQ(cluster_.at(2).replicas->counts().replicated_bytes, 0u);
  Configure(cluster::BrokerConfigPath("<default>"), {});
  EXPECT_LT(SecondsUntilInSync(2), 0.5);
}

INSTANTIATE_TEST_SUITE_P(Sides, ThrottleTest, ::testing::Values("leader", "follower"),
                         [](const auto& side) { return side.param; });

}  // namespace
}  // namespace synod::broker::replication
