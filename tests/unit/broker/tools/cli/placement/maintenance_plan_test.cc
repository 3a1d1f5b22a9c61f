#include "broker/tools/cli/placement/maintenance_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "broker/cluster/znode_codec.h"

namespace synod::cli {
namespace {

// One partition, in sync on brokers 1 to 3 and led by broker 1.
class MaintenancePlanTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_ = {};
    partition().state.emplace().leader = one_;
    for (const broker::BrokerId id : {one_, two_, three_}) {
      partition().replicas.push_back(id);
      partition().state->isr.push_back(id);
      partition().state->registrations[id] = cluster_.brokers[id].registration = {7, "disk"};
    }
  }
  broker::cluster::PartitionInfo& partition() { return cluster_.partitions[{"t", 0}]; }
  std::vector<StopRisk> Risks(const std::set<int32_t>& min_insync = {0}) {
    return RisksOfStopping(cluster_, one_, {{"t", min_insync}});
  }

  const broker::BrokerId one_{1}, two_{2}, three_{3};
  StoredCluster cluster_;
};

TEST_F(MaintenancePlanTest, OnlyAHealthyReplicaThatIsInSyncNowCounts) {
  EXPECT_TRUE(Risks().empty());
  const std::vector<std::pair<std::string, std::function<void()>>> faults = {
      {"is down", [&] { cluster_.brokers.erase(two_); }},
      {"does not respond", [&] { cluster_.health.unreachable[2] = ""; }},
      {"shutting down", [&] { cluster_.brokers[two_].leaving = true; }},
      {"in maintenance", [&] { cluster_.brokers[two_].maintenance = true; }},
      {"slow", [&] { partition().slow = {two_}; }},
      {"offline", [&] { partition().offline = {two_}; }},
      {"not in sync", [&] { std::erase(partition().state->isr, two_); }},
      {"not in sync", [&] { ++cluster_.brokers[two_].registration.czxid; }}};
  for (const auto& [reason, inject] : faults) {
    SetUp();
    inject();
    ASSERT_EQ(Risks().size(), 1u) << reason;
    EXPECT_THAT(Risks()[0].reason, ::testing::HasSubstr(reason));
    EXPECT_EQ(Risks()[0].remaining, 1);
    EXPECT_TRUE(Risks({1}).empty());
  }
}

TEST_F(MaintenancePlanTest, TheStrictestBrokerSetsTheMinimum) {
  ASSERT_EQ(Risks({1, 5}).size(), 1u);
  EXPECT_EQ(Risks({1, 5})[0].required, 3);
  partition().slow = {two_};
  EXPECT_EQ(Risks({0, 1}).size(), 1u);
  partition().adding = {three_};
  EXPECT_TRUE(Risks({0, 1}).empty()) << "the default for two replicas is 1";
}

TEST_F(MaintenancePlanTest, AReplicaThatServesNothingMayStop) {
  partition().state->isr = {two_};
  EXPECT_TRUE(Risks().empty());
  partition().state->isr = {one_};
  EXPECT_EQ(Risks().size(), 1u);
  partition().offline = {one_};
  EXPECT_TRUE(Risks().empty());
}

TEST_F(MaintenancePlanTest, OnlyLeadershipThatCanMoveIsAwaited) {
  EXPECT_EQ(LeadershipsToGiveUp(cluster_, one_).size(), 1u);
  EXPECT_TRUE(LeadershipsToTakeBack(cluster_, one_).empty());
  partition().slow = {two_, three_};
  EXPECT_TRUE(LeadershipsToGiveUp(cluster_, one_).empty());
  partition().state->leader = two_;
  EXPECT_EQ(LeadershipsToTakeBack(cluster_, one_).size(), 1u);
  partition().slow = {one_};
  EXPECT_TRUE(LeadershipsToTakeBack(cluster_, one_).empty());
}

TEST_F(MaintenancePlanTest, DiskReportsMarkTheReplicasOfTheirTopicId) {
  const broker::cluster::TopicInfo topic = {{{1}}, {partition(), partition()}};
  cluster_.brokers[two_].disks = {{}, {{topic.id, {1}}}, {{topic.id, {0}}, {broker::TopicId{{2}}, {1}}}};
  const auto partitions = cluster_.PartitionsIn(EncodeTopic(topic));
  ASSERT_EQ(partitions.size(), 2u);
  EXPECT_EQ(partitions[0].offline, std::vector{two_});
  EXPECT_EQ(partitions[1].slow, std::vector{two_});
  EXPECT_TRUE(partitions[0].slow.empty() && partitions[1].offline.empty());
}

TEST(BrokerConditions, AFaultyDirectoryIsAWarningAndMaintenanceIsNot) {
  kafka::ClusterHealth health;
  health.online = {1, 2};
  health.conditions[1].maintenance = true;
  EXPECT_EQ(health.Assess().level, "ok");
  EXPECT_THAT(health.Assess().advice, ::testing::HasSubstr("maintenance 1 --end"));
  health.conditions[2].directories = {{"/a", "slow"}, {"/b", "offline"}};
  EXPECT_EQ(health.Assess().level, "warning");
  health.AddPartition({"t", 0}, -1, {2}, {2});
  EXPECT_EQ(health.Assess().level, "critical");
  EXPECT_THAT(health.Assess().summary, ::testing::HasSubstr("/b of broker 2 is offline; in all, 2"));
  EXPECT_THAT(health.Assess().advice, ::testing::StartsWith("Run `synod broker disks`"));
}

TEST(BrokerConditions, AFullDirectoryIsCriticalIfItsBrokerLeads) {
  kafka::ClusterHealth health;
  health.online = {1, 2};
  health.AddPartition({"t", 0}, 1, {1, 2}, {1, 2});
  health.conditions[2].directories = {{"/a", "offline"}, {"/b", "full"}};
  EXPECT_EQ(health.Assess().level, "warning");
  EXPECT_THAT(health.Assess().summary, ::testing::HasSubstr("/b of broker 2 is full and refuses records"));
  EXPECT_THAT(health.Assess().advice, ::testing::EndsWith("#full-disk."));
  health.conditions[1].directories = {{"/a", "full"}};
  EXPECT_EQ(health.Assess().level, "critical");
}

TEST(BrokerConditions, TooFewReplicasInSyncAreCritical) {
  const auto level = [](const std::vector<int32_t>& adding, const std::map<std::string, int32_t>& min_insync) {
    kafka::ClusterHealth health;
    health.online = {1, 2, 3};
    health.AddPartition({"t", 0}, 1, {1, 2, 3}, {1}, adding);
    health.ApplyMinInsync(1, min_insync);
    return health.Assess().level;
  };
  EXPECT_EQ(level({}, {}), "critical");
  EXPECT_EQ(level({}, {{"t", 1}}), "warning");
  EXPECT_EQ(level({3}, {}), "warning") << "of two replicas, one is enough by default";
  EXPECT_EQ(level({3}, {{"t", 2}}), "critical");
  EXPECT_EQ(level({2, 3}, {{"t", 2}}), "ok");
}

}  // namespace
}  // namespace synod::cli
