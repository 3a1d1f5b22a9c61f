// Rules B2 to B5 and B8, as far as the controller keeps them.
#include "broker/controller/controller.h"

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/tombstone.h"
#include "tests/unit/broker/controller/small_cluster.h"

namespace synod::broker::controller {
namespace {

using cluster::Write;
using ::testing::ElementsAre;

const TopicPartition kT0{"t", 0};
const TopicPartition kT1{"t", 1};

std::vector<BrokerId> Ids(std::initializer_list<int> numbers) {
  std::vector<BrokerId> ids;
  for (const int number : numbers) ids.push_back(BrokerId(number));
  return ids;
}

// A topic with that many partitions on brokers 1..3, led by `leader`.
std::vector<std::vector<int>> Many(size_t partitions, int leader) {
  const std::vector<int> others = leader == 1 ? std::vector<int>{2, 3} : std::vector<int>{1, 5 - leader};
  return std::vector<std::vector<int>>(partitions, {leader, others[0], others[1]});
}

TEST(Controller, B3OneBrokerActsAndGivesNewPartitionsTheirStates) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{2, 1}, {3, 2}});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "2/0[2,1]");
  EXPECT_EQ(cluster.StateText(kT1), "3/0[3,2]");
  EXPECT_NE(cluster.ActingController(), 0);
  EXPECT_EQ(cluster.State(kT0)->controller_epoch, 1);
  EXPECT_EQ(cluster.ensemble.Get("/controller_epoch")->data, "1") << "the race cost one epoch";
}

TEST(Controller, AnotherTakesOverAndElects) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.RunFor(absl::Seconds(1));
  const int first = cluster.ActingController();
  const int second = first % 3 + 1;
  cluster.CreateTopic("t", {{first, second}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(first);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(second));
  EXPECT_EQ(cluster.State(kT0)->controller_epoch, 2);
}

TEST(Controller, B4ActsOnlyOnceItsImageHasItsAppointment) {
  SmallCluster cluster;
  cluster.Start(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.ensemble.Get("/controller").has_value(); }));
  cluster.broker(1).client->HoldImage(true);
  cluster.CreateTopic("t", {{1}});
  cluster.RunFor(absl::Seconds(5));
  EXPECT_FALSE(cluster.broker(1).controller->acting());
  EXPECT_EQ(cluster.StateText(kT0), "none");
  cluster.broker(1).client->HoldImage(false);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "1/0[1]");
}

TEST(Controller, B7LostSessionEndsTheRoleBeforeTheEnsembleEndsTheSession) {
  SmallCluster cluster;
  cluster.Start({1, 2});
  cluster.RunFor(absl::Seconds(1));
  const int first = cluster.ActingController();
  cluster.broker(first).client->Cut();
  cluster.RunFor(absl::Milliseconds(2100));
  EXPECT_FALSE(cluster.broker(first).controller->acting());
  EXPECT_TRUE(cluster.ensemble.Get("/controller").has_value()) << "its successor has to wait";
  cluster.RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster.ActingController(), 3 - first);
}

TEST(Controller, SessionThatComesBackIsNoObstacle) {
  SmallCluster cluster;
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(1));
  cluster.broker(1).client->Cut();
  cluster.RunFor(absl::Milliseconds(2500));
  cluster.broker(1).client->Heal();  // the same session: /controller is still there, and nobody's
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.ActingController(), 1);
  EXPECT_EQ(cluster.ensemble.Get("/controller_epoch")->data, "2");
}

TEST(Controller, B3NothingIsWrittenInTheNameOfAnOldEpoch) {
  SmallCluster cluster;
  cluster.Start({1, 2});
  cluster.RunFor(absl::Seconds(1));
  const int old = cluster.ActingController();
  // Its image has the topic; then somebody else is appointed, which it does not see.
  cluster.CreateTopic("t", {{1, 2}});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.broker(old).image.topic("t") != nullptr; }));
  cluster.broker(old).client->HoldImage(true);
  cluster.ensemble.Commit({Write::Delete("/controller"), Write::Set("/controller_epoch", "7", -1)});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_FALSE(cluster.broker(old).controller->acting()) << "its write told it";
  EXPECT_EQ(cluster.State(kT0)->controller_epoch, 8);
}

TEST(Controller, LostAnswerOfTheRaceIsToldApartByReading) {
  SmallCluster cluster;
  cluster.Start(1);
  cluster.broker(1).client->lose_one_in = 2;
  cluster.RunFor(absl::Seconds(10));
  cluster.broker(1).client->lose_one_in = 0;
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.ActingController(), 1);
  cluster.CreateTopic("t", {{1}});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "1/0[1]");
}

// Counterexample 11.
TEST(Controller, B3RestartsThatNobodySawEndTheEpoch) {
  SmallCluster cluster;
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start({1, 2});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.StateText(kT0), "1/0[1,2]");
  // A power cut of everything: when the first controller acts again, all have registered anew.
  cluster.Kill(1);
  cluster.Kill(2);
  cluster.Start({1, 2});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "1/1[1,2]");
  const auto czxid = [&](int id) { return cluster.ensemble.Get(cluster::BrokerPath(BrokerId(id)))->czxid; };
  EXPECT_EQ(cluster.State(kT0)->registrations.at(BrokerId(1)).czxid, czxid(1));
  EXPECT_LT(cluster.State(kT0)->registrations.at(BrokerId(2)).czxid, czxid(2))
      << "2 has to find out first where its log differs";
}

// Counterexample 11.
TEST(Controller, B3WipedBrokerIsNotElectedThoughItIsTheOnlyOneInSync) {
  SmallCluster cluster;
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.ChangeIsr(kT0, {1});
  cluster.Kill(1);
  cluster.Start(1, "a new disk");
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "-1/1[1]");
  cluster.ensemble.Commit({Write::Set(cluster::TopicConfigPath("t"),
                                      cluster::EncodeConfig({{"unclean.leader.election.enable", "true"}}), -1)});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "2/2[2]") << "whoever allows it gets it";
}

// Counterexample 13.
TEST(Controller, B3StaleImageElectsNobodyWhoLeftTheInSyncSet) {
  SmallCluster cluster;
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start({1, 2, 3, 4});
  cluster.CreateTopic("t", {{1, 2, 3}});
  cluster.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.StateText(kT0), "1/0[1,2,3]");
  const int controller = cluster.ActingController();
  cluster.Leave(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.broker(controller).image.broker(BrokerId(1))->leaving; }));
  // The controller has decided for 2 by what it knows; 1 acknowledges records without 2 before that is written.
  cluster.ChangeIsr(kT0, {1, 3});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "3/1[1,3]");
}

TEST(Controller, ConflictHoldsUpOnlyItsOwnPartition) {
  SmallCluster cluster;
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", Many(100, 1));
  cluster.RunFor(absl::Seconds(1));
  const int controller = cluster.ActingController();
  cluster.Leave(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.broker(controller).image.broker(BrokerId(1))->leaving; }));
  cluster.broker(controller).client->HoldImage(true);
  cluster.ChangeIsr({"t", 50}, {1, 3});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.State({"t", 49})->leader, BrokerId(2));
  EXPECT_EQ(cluster.State({"t", 99})->leader, BrokerId(2));
  EXPECT_EQ(cluster.State({"t", 50})->leader, BrokerId(1));
  cluster.broker(controller).client->HoldImage(false);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.State({"t", 50})->leader, BrokerId(3));
}

TEST(Controller, LargeTopicIsMadeInFewTransactions) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.RunFor(absl::Seconds(1));
  int transactions = 0;
  cluster.ensemble.Observe([&](const auto&, int64_t) { ++transactions; });
  cluster.CreateTopic("t", Many(1000, 1));
  const absl::Duration begin = cluster.loop.now();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.State({"t", 999}).has_value(); }));
  EXPECT_LE(transactions, 5);
  EXPECT_LE(cluster.loop.now() - begin, absl::Milliseconds(10));
}

TEST(Controller, DeathOfALeaderOfTenThousandPartitionsTakesAHundredMilliseconds) {
  SmallCluster cluster;
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start({1, 2, 3});
  cluster.RunFor(absl::Seconds(1));
  const int victim = cluster.ActingController() % 3 + 1;
  for (int i = 0; i < 10; ++i) cluster.CreateTopic("t" + std::to_string(i), Many(1000, victim));
  cluster.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster.State({"t9", 999})->leader, BrokerId(victim));
  cluster.Kill(victim);
  const std::string path = cluster::BrokerPath(BrokerId(victim));
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.ensemble.Get(path).has_value(); }));
  cluster.RunFor(absl::Milliseconds(100));
  for (int topic = 0; topic < 10; ++topic) {
    for (int i = 0; i < 1000; ++i) {
      const auto state = cluster.State({"t" + std::to_string(topic), i});
      ASSERT_NE(state->leader, BrokerId(victim)) << topic << "-" << i;
      ASSERT_EQ(state->isr.size(), 2u);
    }
  }
}

TEST(Controller, PreferredLeaderGetsItsPartitionsBackOnceItIsInSyncInAll) {
  SmallCluster cluster;
  cluster.options.leader_rebalance_interval = absl::Seconds(10);
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}, {2, 1}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(1);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "2/1[2]");
  cluster.catch_up = absl::ZeroDuration();
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(1));
  const auto join = [&](const TopicPartition& partition) {
    cluster::PartitionState state = *cluster.State(partition);
    state.isr.push_back(BrokerId(1));
    state.registrations[BrokerId(1)] = cluster.broker(1).image.broker(BrokerId(1))->registration;
    cluster.ensemble.Commit(
        {Write::Set(cluster::PartitionStatePath(partition), cluster::EncodePartitionState(state), state.version)});
  };
  join(kT0);
  cluster.RunFor(absl::Seconds(25));
  EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(2)) << "1 still catches up in t-1";
  join(kT1);
  cluster.RunFor(absl::Seconds(11));
  EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(1));
  EXPECT_EQ(cluster.State(kT1)->leader, BrokerId(2));
}

TEST(Controller, RequestedElectionIsHeldAndTheRequestEnds) {
  SmallCluster cluster;
  cluster.Start({1, 2});
  cluster.CreateTopic("t", {{1, 2}, {2, 1}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(1);
  cluster.RunFor(absl::Seconds(1));
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.State(kT0)->leader, BrokerId(2));
  cluster::ClusterImage::Elections elections;
  elections.preferred = {kT0, kT1, {"none", 3}};
  const std::string path(cluster::kPreferredElectionPath);
  Write ask = Write::Create(path, cluster::EncodeElections(elections));
  ask.make_parents = true;
  cluster.ensemble.Commit({ask});
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.ensemble.Get(path).has_value(); }));
  EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(1)) << "before the request ends";
}

TEST(Controller, LeavingBrokerIsFreedOfLeadershipsAndSlots) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2, 3}, {2, 1, 3}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Leave(1);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "2/1[2,3]");
  EXPECT_EQ(cluster.StateText(kT1), "2/1[2,3]");
  for (const cluster::GroupSlot& slot : cluster.Slots()) EXPECT_NE(slot.broker, BrokerId(1));
}

TEST(Controller, B8SlotsBelongToRegisteredBrokersAndCountTheirOwners) {
  SmallCluster cluster;
  cluster.Start({1, 2});
  cluster.RunFor(absl::Seconds(1));
  const std::vector<cluster::GroupSlot> before = cluster.Slots();
  cluster.Kill(2);
  cluster.RunFor(absl::Seconds(1));
  const std::vector<cluster::GroupSlot> after = cluster.Slots();
  for (size_t i = 0; i < after.size(); ++i) {
    EXPECT_EQ(after[i].broker, BrokerId(1));
    EXPECT_EQ(after[i].epoch, before[i].epoch + (before[i].broker == BrokerId(2) ? 1 : 0));
    EXPECT_EQ(after[i].registration.czxid, cluster.ensemble.Get("/brokers/ids/1")->czxid);
  }
}

TEST(Controller, ReassignmentMovesReplicasOnceTheyAreInSync) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}, {1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.catch_up = absl::Seconds(5);
  cluster.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0].replicas = Ids({3, 2, 1});
    topic->partitions[0].adding = Ids({3});
    topic->partitions[0].removing = Ids({1});
  });
  cluster.RunFor(absl::Seconds(4));
  EXPECT_EQ(cluster.StateText(kT0), "1/0[1,2]");
  cluster.RunFor(absl::Seconds(4));
  EXPECT_EQ(cluster.StateText(kT0), "3/1[3,2]");
  EXPECT_EQ(cluster.StateText(kT1), "1/0[1,2]");
  const cluster::PartitionInfo& partition = *cluster.broker(1).image.partition(kT0);
  EXPECT_EQ(partition.replicas, Ids({3, 2}));
  EXPECT_TRUE(partition.adding.empty() && partition.removing.empty());
}

TEST(Controller, CancelledReassignmentLeavesTheOldReplicas) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(2);
  cluster.RunFor(absl::Seconds(1));
  cluster.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0].replicas = Ids({3, 4, 1, 2});  // the move can't end without broker 4
    topic->partitions[0].adding = Ids({3, 4});
    topic->partitions[0].removing = Ids({1, 2});
  });
  cluster.RunFor(absl::Seconds(1));
  ASSERT_THAT(cluster.State(kT0)->isr, ElementsAre(BrokerId(3), BrokerId(1)));
  cluster.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0] = {};
    topic->partitions[0].replicas = Ids({1, 2});
  });
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(1));
  EXPECT_THAT(cluster.State(kT0)->isr, ElementsAre(BrokerId(1)));
}

TEST(Controller, B21CancellingAMoveBeginsOneEpochEvenIfItsNewReplicaIsNotInSync) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.catch_up = absl::ZeroDuration();
  cluster.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0] = {Ids({1, 2, 3}), Ids({3}), {}, {}};
  });
  cluster.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.StateText(kT0), "1/0[1,2]");
  cluster.ChangeTopic("t", [](cluster::TopicInfo* topic) { topic->partitions[0] = {Ids({1, 2}), {}, {}, {}}; });
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.StateText(kT0), "1/1[1,2]");
}

TEST(Controller, DeletedTopicIsGoneAndItsNameBeginsAboveItsEpochs) {
  SmallCluster cluster;
  cluster.Start({1, 2});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  for (int i = 0; i < 3; ++i) {
    const int leader = cluster.State(kT0)->leader.value();
    cluster.Kill(leader);
    cluster.RunFor(absl::Seconds(1));
    cluster.Start(leader);
    cluster.RunFor(absl::Seconds(1));
  }
  const LeaderEpoch last = cluster.State(kT0)->leader_epoch;
  ASSERT_GT(last, LeaderEpoch(2));
  cluster.DeleteTopic("t");
  cluster.RunFor(absl::Seconds(1));
  for (const std::string& path :
       {cluster::TopicPath("t"), cluster::TopicConfigPath("t"), cluster::DeleteTopicPath("t")}) {
    EXPECT_FALSE(cluster.ensemble.Get(path).has_value()) << path;
  }
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_GT(cluster.State(kT0)->leader_epoch, last);
}

TEST(Controller, LargeDeletionIsContinuedByTheNextController) {
  SmallCluster cluster;
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", Many(3000, 1));
  cluster.CreateTopic("kept", {{1, 2}});
  cluster.RunFor(absl::Seconds(2));
  ASSERT_TRUE(cluster.State({"t", 2999}).has_value());
  cluster.DeleteTopic("t");
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.State(kT0).has_value(); }));
  ASSERT_TRUE(cluster.State({"t", 2999}).has_value()) << "more than one transaction deletes";
  cluster.Kill(cluster.ActingController());
  cluster.RunFor(absl::Seconds(2));
  EXPECT_FALSE(cluster.ensemble.Get(cluster::TopicPath("t")).has_value());
  EXPECT_FALSE(cluster.ensemble.Get(cluster::DeleteTopicPath("t")).has_value());
  EXPECT_TRUE(cluster.State({"kept", 0}).has_value());
}

TEST(Controller, MarkOfATopicThatDoesNotExistIsRemoved) {
  SmallCluster cluster;
  cluster.Start(1);
  Write mark = Write::Create(cluster::DeleteTopicPath("t"), "");
  mark.make_parents = true;
  cluster.ensemble.Commit({mark});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_FALSE(cluster.ensemble.Get(cluster::DeleteTopicPath("t")).has_value()) << "it would delete a later one";
}

TEST(Controller, PartitionWithoutLiveReplicaWaitsForOne) {
  SmallCluster cluster;
  cluster.Start(1);
  cluster.CreateTopic("t", {{2}});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "none");
  cluster.Start(2);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.StateText(kT0), "2/0[2]");
}

TEST(Controller, B3PartitionCreatedOnAStaleRegistrationGetsALeader) {
  for (const int returns : {2, 3}) {
    SmallCluster cluster(1, {.disconnect_grace = absl::Seconds(2)});
    cluster.Start(1);
    cluster.RunFor(absl::Seconds(1));
    cluster.Start(2);
    cluster.RunFor(absl::Seconds(1));
    cluster.Kill(2);
    cluster.CreateTopic("t", {{2, 3}});
    cluster.RunFor(absl::Seconds(1));
    ASSERT_EQ(cluster.StateText(kT0), "2/0[2]") << "its registration still stands";
    cluster.RunFor(absl::Seconds(2));
    cluster.Start(returns, "new disk");
    cluster.RunFor(absl::Seconds(1));
    EXPECT_EQ(cluster.State(kT0)->leader, BrokerId(returns));
  }
}

TEST(Controller, B9TransactionThatRemovesATopicWritesItsTombstone) {
  for (const size_t partitions : {1, 2300}) {
    SmallCluster cluster;
    cluster.Start(1);
    cluster.CreateTopic("t", Many(partitions, 1));
    cluster.RunFor(absl::Seconds(1));
    const std::string tombstone = cluster::TombstonePath(cluster.broker(1).image.topic("t")->id);
    cluster.ensemble.Observe([&cluster, tombstone](const auto&, int64_t) {
      EXPECT_NE(cluster.ensemble.Get(tombstone).has_value(), cluster.ensemble.Get(cluster::TopicPath("t")).has_value());
    });
    cluster.DeleteTopic("t");
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.ensemble.Get(tombstone).has_value(); }));
    EXPECT_EQ(cluster::DecodeTombstone(cluster.ensemble.Get(tombstone)->data)->topic, "t");
  }
}

TEST(Controller, B9TombstoneIsKeptForThirtyDaysAndWhileABrokerReportsItsTopic) {
  SmallCluster cluster;
  const TopicId young{{1}}, old{{2}}, reported{{3}};
  const int64_t limit_ms = cluster.clock.WallMillis() - absl::ToInt64Milliseconds(absl::Hours(30 * 24));
  Write report = Write::Put(cluster::QuarantineReportPath(BrokerId(2), reported), cluster::EncodeQuarantineReport({}));
  report.make_parents = true;
  cluster.ensemble.Commit({sim::PutTombstone(young, limit_ms + 60'000), sim::PutTombstone(old, limit_ms - 1),
                           sim::PutTombstone(reported, limit_ms - 1), report});
  const auto kept = [&](const TopicId& id) { return cluster.ensemble.Get(cluster::TombstonePath(id)).has_value(); };
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_TRUE(kept(young));
  EXPECT_FALSE(kept(old));
  cluster.RunFor(absl::Minutes(61));
  EXPECT_FALSE(kept(young));
  EXPECT_TRUE(kept(reported));
}

}  // namespace
}  // namespace synod::broker::controller
