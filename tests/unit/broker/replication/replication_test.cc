// Replication end to end, but for sockets: three brokers, their disks, and the ensemble (architecture, section 7, rules
// B5 to B7; counterexamples 11 to 13).
#include <gtest/gtest.h>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

using sim::CrashKind;
using Values = std::map<int64_t, std::string>;

class ReplicationTest : public ::testing::Test {
 protected:
  void MakeTopic(const std::vector<int32_t>& replicas = {1, 2, 3}) {
    cluster_.CreateTopic("t", replicas);
    ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == replicas.size(); }));
    cluster_.Run(absl::Milliseconds(20));
  }
  size_t InSync() const { return cluster_.State().has_value() ? cluster_.State()->isr.size() : 0; }
  int32_t Leader() const { return cluster_.State()->leader.value(); }
  // As clients do: again while nobody leads.
  void MustSend(const std::string& value, int16_t acks = -1) {
    const absl::Duration end = cluster_.loop.now() + absl::Seconds(5);
    while (cluster_.loop.now() < end) {
      auto sent = cluster_.Send(value, acks);
      if (cluster_.RunUntil([&] { return sent->answered; }, absl::Seconds(1)) && sent->acknowledged()) return;
      cluster_.Run(absl::Milliseconds(10));
    }
    FAIL() << value << " was not taken";
  }

  ReplicaCluster cluster_;
};

TEST_F(ReplicationTest, B6AcksAllIsAnsweredWhenEveryMemberHasSyncedTheRecord) {
  MakeTopic();
  MustSend("a");
  for (int32_t id : {1, 2, 3}) {
    EXPECT_EQ(cluster_.Log(id), (Values{{0, "a"}})) << id;
    EXPECT_EQ(cluster_.Replica(id)->log()->synced_offset(), 1) << id;
  }
}

TEST_F(ReplicationTest, B6RecordIsNotAcknowledgedWhileOneMemberHasNotSyncedIt) {
  MakeTopic();
  cluster_.at(3).syncs.Hold();
  auto sent = cluster_.Send("a");
  cluster_.Run(absl::Seconds(5));
  EXPECT_EQ(cluster_.Log(3), (Values{{0, "a"}})) << "it has the record";
  EXPECT_FALSE(sent->answered);
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 0);
}

TEST_F(ReplicationTest, AnswerTakesRoundTripsAndSyncsButNoPolling) {
  MakeTopic();
  const absl::Duration begin = cluster_.loop.now();
  MustSend("a");
  // Leader to follower and back 2 ms each, and syncs of 2 ms.
  EXPECT_LE(cluster_.loop.now() - begin, absl::Milliseconds(10));
}

TEST_F(ReplicationTest, FirstRecordOfAnUnusedPartitionDoesNotWaitForTheBatchingOfInSyncChanges) {
  MakeTopic({1});
  cluster::PartitionState state = *cluster_.State();
  state.unused = true;
  cluster_.ensemble.Commit({cluster::Write::Set(cluster::PartitionStatePath({"t", 0}),
                                                cluster::EncodePartitionState(state), state.version)});
  cluster_.Run(absl::Milliseconds(20));
  const absl::Duration begin = cluster_.loop.now();
  MustSend("a");
  EXPECT_FALSE(cluster_.State()->unused);
  EXPECT_LT(cluster_.loop.now() - begin, cluster_.options.isr_change_interval / 2);
}

TEST_F(ReplicationTest, Counterexample12PowerCutOfAllLosesNothingAcknowledged) {
  MakeTopic();
  MustSend("a");
  cluster_.at(1).syncs.Hold();
  auto unsynced = cluster_.Send("b");
  cluster_.Run(absl::Milliseconds(50));
  EXPECT_FALSE(unsynced->answered) << "the leader counts its own synced end, not the end of its log";
  for (int32_t id : {1, 2, 3}) cluster_.Crash(id);
  for (int32_t id : {1, 2, 3}) cluster_.Start(id);
  MustSend("c");
  EXPECT_EQ(cluster_.Log(1).at(0), "a");
  EXPECT_EQ(cluster_.Log(1), cluster_.Log(2));
}

TEST_F(ReplicationTest, Counterexample11LeaderThatRestartedUnseenWritesUnderANewEpoch) {
  MakeTopic({1, 2});
  MustSend("a");
  // The second broker has and synced a record that the leader loses.
  cluster_.at(1).syncs.Hold();
  cluster_.Send("lost by the leader");
  cluster_.Run(absl::Milliseconds(50));
  ASSERT_EQ(cluster_.Replica(2)->log()->synced_offset(), 2);
  cluster_.SetControllerAway(true);
  cluster_.Crash(1);
  cluster_.Crash(2);
  cluster_.Start(1);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(1));
  // The state still names it, with the registration of another life: it may not lead.
  ASSERT_EQ(Leader(), 1);
  EXPECT_EQ(cluster_.Replica(1)->role(), Partition::Role::kNone);
  auto refused = cluster_.Send("x", -1, 1);
  EXPECT_EQ(refused->error, ErrorCode::kNotLeaderOrFollower);

  cluster_.SetControllerAway(false);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 2; }));
  MustSend("written at the same offset");
  EXPECT_EQ(cluster_.Log(2), (Values{{0, "a"}, {1, "written at the same offset"}})) << "it noticed, and was cut";
  cluster_.Crash(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return Leader() == 2; }));
  EXPECT_EQ(cluster_.Log(2).at(1), "written at the same offset");
}

TEST_F(ReplicationTest, Counterexample13ChangeOfTheInSyncSetMeetsTheVersionOfTheState) {
  MakeTopic();
  // The controller writes a state that the leader has not seen; the leader wants to take out a follower that hangs.
  cluster_.at(1).store->HoldImage(true);
  cluster_.at(3).syncs.Hold();
  auto sent = cluster_.Send("a");
  const auto seen = cluster_.State();
  auto moved = *seen;
  moved.leader_epoch = seen->leader_epoch + 1;
  cluster_.ensemble.Commit({cluster::Write::Set(cluster::PartitionStatePath({"t", 0}),
                                                cluster::EncodePartitionState(moved), seen->version)});
  cluster_.Run(absl::Seconds(60));
  EXPECT_EQ(cluster_.State()->isr.size(), 3u) << "by a state that is gone nothing is changed";
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 0) << "and the follower goes on counting";
  cluster_.at(1).store->HoldImage(false);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 2; }));
}

TEST_F(ReplicationTest, HangingFollowerLeavesTheSetAndAcksGoOn) {
  MakeTopic();
  cluster_.at(3).syncs.Hold();
  auto sent = cluster_.Send("a");
  cluster_.Run(absl::Seconds(20));
  EXPECT_FALSE(sent->answered);
  cluster_.Run(absl::Seconds(40));
  EXPECT_EQ(InSync(), 2u);
  EXPECT_EQ(sent->error, ErrorCode::kRequestTimedOut);
  MustSend("b");
}

TEST_F(ReplicationTest, DeadFollowerComesBackAndCatchesUp) {
  MakeTopic();
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 2; }));
  for (int i = 0; i < 20; ++i) MustSend(std::to_string(i));
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 3; }, absl::Seconds(2)));
  EXPECT_EQ(cluster_.Log(3), cluster_.Log(1));
}

TEST_F(ReplicationTest, AcksAllIsRefusedWithFewerThanMinInsync) {
  MakeTopic();
  cluster_.Crash(2);
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 1; }));
  cluster_.Run(absl::Milliseconds(20));
  EXPECT_EQ(cluster_.Send("a")->error, ErrorCode::kNotEnoughReplicas);
  EXPECT_TRUE(cluster_.Log(1).empty());
  MustSend("b", 1);
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 0) << "consumers do not see what one replica has";
}

TEST_F(ReplicationTest, AcksAllFailsAfterTheAppendWhenTooFewStayInSync) {
  MakeTopic();
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 2; }));
  cluster_.Run(absl::Milliseconds(20));
  cluster_.at(2).syncs.Hold();
  auto sent = cluster_.Send("a");
  cluster_.Run(absl::Milliseconds(50));
  cluster_.Crash(2);
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }, absl::Seconds(2)));
  EXPECT_EQ(sent->error, ErrorCode::kNotEnoughReplicasAfterAppend);
}

TEST_F(ReplicationTest, ProducerThatWaitsHearsThatTheLeaderLeadsNoMore) {
  MakeTopic();
  cluster_.at(3).syncs.Hold();
  auto sent = cluster_.Send("a");
  auto moved = *cluster_.State();
  moved.leader = BrokerId(2);
  moved.leader_epoch = moved.leader_epoch + 1;
  cluster_.ensemble.Commit({cluster::Write::Set(cluster::PartitionStatePath({"t", 0}),
                                                cluster::EncodePartitionState(moved), moved.version)});
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }, absl::Seconds(1)));
  EXPECT_EQ(sent->error, ErrorCode::kNotLeaderOrFollower);
}

TEST_F(ReplicationTest, B7LeaderGoesOnWithoutTheEnsembleWithTheSetAsItIs) {
  MakeTopic();
  for (int32_t id : {1, 2, 3}) cluster_.at(id).store->Cut();
  MustSend("a");
  cluster_.at(3).syncs.Hold();
  auto sent = cluster_.Send("b");
  cluster_.Run(absl::Seconds(29));
  EXPECT_FALSE(sent->answered) << "nobody can be taken out";
}

TEST_F(ReplicationTest, B7LostAnswersOfTheEnsembleDoNotStopTheSetFromChanging) {
  MakeTopic();
  cluster_.at(1).store->lose_one_in = 2;
  for (int round = 0; round < 10; ++round) {
    cluster_.Crash(3);
    ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 2; })) << round;
    MustSend(std::to_string(round));
    cluster_.Start(3);
    ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 3; })) << round;
  }
  EXPECT_EQ(cluster_.Log(3), cluster_.Log(1));
}

TEST_F(ReplicationTest, B5TopicDeletedAndCreatedAgainShowsNothingOld) {
  MakeTopic();
  MustSend("old");
  cluster_.Crash(3, CrashKind::kKeepAll);
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Milliseconds(50));
  EXPECT_EQ(cluster_.Replica(1), nullptr);
  cluster_.CreateTopic("t", {1, 2, 3});
  cluster_.Run(absl::Milliseconds(100));
  EXPECT_TRUE(cluster_.Log(1).empty());
  // It was away for all that, and has the old data on its disk.
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 3; }));
  EXPECT_TRUE(cluster_.Log(3).empty());
  MustSend("new");
  EXPECT_EQ(cluster_.Log(3), (Values{{0, "new"}}));
}

TEST_F(ReplicationTest, DirectoriesOfTopicsThatAreGoneAreRemovedAtTheNextStart) {
  MakeTopic();
  MustSend("a");
  cluster_.Crash(3, CrashKind::kKeepAll);
  cluster_.DeleteTopic("t");
  ASSERT_FALSE(cluster_.disk(3).Files("/data/t-0/").empty());
  cluster_.Start(3);
  cluster_.Run(absl::Milliseconds(100));
  EXPECT_TRUE(cluster_.disk(3).Files("/data/t-0").empty());
}

TEST_F(ReplicationTest, TopicWhoseZnodeSomebodyBrokeKeepsItsData) {
  MakeTopic();
  MustSend("a");
  const std::string path = cluster::TopicPath("t");
  const std::string good = cluster_.ensemble.Get(path)->data;
  cluster_.ensemble.Commit({cluster::Write::Set(path, "{}", -1)});
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.Log(1).size(), 1u);
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(1));
  cluster_.ensemble.Commit({cluster::Write::Set(path, good, -1)});
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.Log(2).size(), 1u);
}

TEST_F(ReplicationTest, DirectoriesOfOthersAreLeftAlone) {
  cluster_.Crash(3, CrashKind::kKeepAll);
  ASSERT_TRUE(cluster_.disk(3).CreateDirectories("/data/backup-2024").ok());
  cluster_.disk(3).Put("/data/backup-2024/precious", "x");
  cluster_.Start(3);
  cluster_.Run(absl::Milliseconds(100));
  EXPECT_TRUE(cluster_.disk(3).Exists("/data/backup-2024/precious"));
}

// A replica whose disk rots has the rest of its log, perhaps as the last one, until others have taken its place.
TEST_F(ReplicationTest, DamagedRecordsAreFetchedAgainOnceTheReplicaIsOutOfTheSet) {
  MakeTopic();
  for (int i = 0; i < 5; ++i) MustSend(std::to_string(i));
  const Values all = cluster_.Log(1);
  cluster_.Crash(3, CrashKind::kKeepAll);
  const std::vector<std::string> logs = cluster_.disk(3).Files("/data/t-0/00000000000000000000.log");
  ASSERT_EQ(logs.size(), 1u);
  cluster_.disk(3).FlipBit(logs[0], 100, 3);
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return InSync() == 3 && cluster_.Log(3) == all; }, absl::Seconds(5)));
}

// Alone in sync it would have called the lost record replicated, and nobody could have gone on behind it.
TEST_F(ReplicationTest, WhoseDiskLostWhatOnlyItHadDoesNotStandAlone) {
  MakeTopic({1, 2});
  MustSend("a");
  cluster_.at(2).syncs.Hold();
  MustSend("lost", 1);
  cluster_.Run(absl::Milliseconds(20));
  cluster_.SetControllerAway(true);
  cluster_.Crash(1, CrashKind::kKeepAll);
  const std::vector<std::string> logs = cluster_.disk(1).Files("/data/t-0/00000000000000000000.log");
  ASSERT_EQ(logs.size(), 1u);
  const size_t lost = cluster_.disk(1).Contents(logs[0]).find("lost");
  ASSERT_NE(lost, std::string::npos);
  cluster_.Start(1);
  cluster_.Run(absl::Milliseconds(20));
  cluster_.disk(1).FlipBit(logs[0], lost, 3);
  const LeaderEpoch before = cluster_.State()->leader_epoch;
  cluster_.SetControllerAway(false);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader_epoch > before; }));
  ASSERT_EQ(Leader(), 1);
  cluster_.SetControllerAway(true);
  cluster_.Crash(2);
  cluster_.Run(absl::Seconds(60));
  EXPECT_EQ(InSync(), 2u);
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader == kNoBroker; })) << "it resigns";
  cluster_.SetControllerAway(false);
  ASSERT_TRUE(cluster_.RunUntil([&] { return Leader() == 2 && InSync() == 2; }));
  MustSend("b");
  EXPECT_EQ(cluster_.Log(1), (Values{{0, "a"}, {1, "b"}}));
}

TEST_F(ReplicationTest, HighWatermarkOfTheLastRunIsShownAfterACrash) {
  MakeTopic({1});
  MustSend("a");
  cluster_.Run(absl::Seconds(6));
  cluster_.Crash(1, CrashKind::kKeepAll);
  cluster_.SetControllerAway(true);
  cluster_.Start(1);
  cluster_.Run(absl::Milliseconds(50));
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 1);
}

TEST_F(ReplicationTest, CleanStopKeepsTheHighWatermark) {
  MakeTopic({1});
  MustSend("a");
  absl::Status closed = absl::UnknownError("not yet");
  cluster_.at(1).replicas->CloseCleanly([&](absl::Status status) { closed = std::move(status); });
  cluster_.Run(absl::Milliseconds(50));
  ASSERT_TRUE(closed.ok()) << closed;
  cluster_.Crash(1, CrashKind::kKeepAll);
  cluster_.SetControllerAway(true);
  cluster_.Start(1);
  cluster_.Run(absl::Milliseconds(50));
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 1);
}

TEST_F(ReplicationTest, NewPartitionNeedNotWaitForTheRequestThatIsParked) {
  MakeTopic();
  cluster_.Run(absl::Milliseconds(300));
  cluster_.CreateTopic("u", {1, 2, 3});
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State("u").has_value(); }));
  cluster_.Run(absl::Milliseconds(5));
  auto sent = cluster_.Send("a", -1, -1, "u");
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }, absl::Milliseconds(40)));
  EXPECT_TRUE(sent->acknowledged());
}

}  // namespace
}  // namespace synod::broker::replication
