// B32: which faults of a broker's data are reported as losses, and how a report reaches the cluster's list.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/log_files.h"
#include "broker/log/recovery.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/replication/quarantine/made_up_id.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class LossTest : public ::testing::Test {
 protected:
  using Lines = std::vector<std::string>;
  static constexpr char kSegment[] = "/data/t-0/00000000000000000000.log";

  static BrokerOptions Options() {
    BrokerOptions options;
    options.topic_defaults = {{"segment.bytes", "4000"}, {"min.insync.replicas", "1"}};
    options.replica_lag_time_max = absl::Seconds(3);
    return options;
  }
  // With offsets 0 to 4. `stored`: the brokers have written their high watermarks.
  void Create(const std::vector<int32_t>& replicas, bool stored = true, bool unclean = false) {
    brokers_.UseRealElections(unclean);
    brokers_.Run(absl::Milliseconds(50));
    brokers_.CreateTopic("t", replicas);
    brokers_.Run(absl::Milliseconds(50));
    Write(5);
    if (stored) brokers_.Run(2 * brokers_.options.high_watermark_checkpoint_interval);
  }
  void Write(int count, const std::string& value = std::string(1000, 'x')) {
    for (int i = 0; i < count; ++i) {
      const auto sent = brokers_.Send(value);
      ASSERT_TRUE(brokers_.RunUntil([&] { return sent->acknowledged(); }));
    }
  }
  // Afterwards the segments alone hold the records.
  void Kill(int32_t id) {
    brokers_.Crash(id, sim::CrashKind::kKeepAll);
    ASSERT_TRUE(log::ReplayWriteAheadLog(&brokers_.disk(id), "/data").ok());
  }
  void RemoveReplica(int32_t id) { ASSERT_TRUE(log::RemoveTree(&brokers_.disk(id), "/data/t-0").ok()); }
  // Leaves offsets 0 and 1, and no checkpoint that would show it.
  void Shorten(int32_t id) {
    brokers_.disk(id).Put(kSegment, brokers_.disk(id).Contents(kSegment).substr(0, 2500));
    ASSERT_TRUE(log::RemoveTree(&brokers_.disk(id), "/data/t-0/checkpoint").ok());
  }
  // Cuts the power after two more records, and damages the frame of the first.
  void CorruptWal(int32_t id) {
    Write(1, "needle");
    Write(1, "last");
    brokers_.Crash(id);
    for (const std::string& file : brokers_.disk(id).Files("/data/wal/")) {
      const size_t at = brokers_.disk(id).Contents(file).find("needle");
      if (at != std::string::npos) brokers_.disk(id).FlipBit(file, at, 0);
    }
  }
  // Broker 2 returns as an eligible replica with offsets 0 to 4, and is elected while the last leader is down.
  void ElectAfterCorruptWal(int64_t stored_position) {
    Create({1, 2}, /*stored=*/false);
    brokers_.SetControllerAway(true);
    CorruptWal(2);
    brokers_.Crash(1);
    cluster::PartitionState state = brokers_.State().value_or(cluster::PartitionState());
    const auto store = [&](BrokerId leader, BrokerId member, const Registration& registration) {
      state.leader = leader;
      state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
      state.isr = {member};
      state.registrations = {{member, registration}};
      brokers_.ensemble.Commit(
          {cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state))});
    };
    state.alone_at = {state.leader_epoch, stored_position};
    state.eligible = {{BrokerId(2), state.registrations.at(BrokerId(2)).log_dir_id}};
    store(kNoBroker, BrokerId(1), state.registrations.at(BrokerId(1)));
    brokers_.Start(2);
    brokers_.Run(absl::Seconds(1));
    state.eligible.clear();
    store(BrokerId(2), BrokerId(2), brokers_.at(2).registration);
    brokers_.Run(absl::Seconds(1));
    ASSERT_EQ(brokers_.Replica(2)->role(), Partition::Role::kLeader);
  }
  // In the second batch of a segment.
  void MeetCorruption(int32_t id, int64_t offset = 1, const std::string& segment = kSegment) {
    brokers_.disk(id).FlipBit(segment, 1500, 0);
    std::string out;
    ASSERT_TRUE(absl::IsDataLoss(brokers_.Replica(id)->log()->Read(offset, offset + 1, 4000, true, &out).status()));
  }
  // Broker 1 alone acknowledges offsets 5 to 7 and crashes. Broker 2 is elected without them.
  void ElectUncleanly() {
    Create({1, 2}, /*stored=*/false, /*unclean=*/true);
    brokers_.Crash(2);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->isr.size() == 1; }));
    Write(3);
    brokers_.Crash(1);
    brokers_.Start(2);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->leader == BrokerId(2); }));
  }
  void Restart(int32_t id) {
    brokers_.Crash(id);
    brokers_.Start(id);
  }
  void SetState(const cluster::PartitionState& state) {
    brokers_.ensemble.Commit(
        {cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state))});
  }
  bool Report(int32_t partition, const std::string& kind = "test") {
    return brokers_.at(1).replicas->losses()->Report(
        {.id = cluster::LossId(kind, absl::StrCat(partition)), .kind = kind, .ranges = {{{"t", partition}}}});
  }

  // As broker 3 sees it, which has no replica.
  const cluster::LossList& List() { return brokers_.at(3).image.losses(); }
  Lines Settled() {
    brokers_.Run(absl::Seconds(15));
    Lines lines;
    for (const auto& [id, loss] : List().entries())
      lines.push_back(absl::StrCat(loss.acknowledged ? "acknowledged " : "", loss.kind, " ", DescribeRanges(loss)));
    return lines;
  }
  void AcknowledgeAll() {
    for (const auto& [id, loss] : List().entries()) brokers_.ensemble.Commit({cluster::AcknowledgeLoss(loss)});
  }
  void RemoveList() { brokers_.ensemble.Commit({cluster::Write::DeleteTree(std::string(cluster::kLossesPath))}); }

  ReplicaCluster brokers_{1, 3, Options()};
};

TEST_F(LossTest, B32TruncatedRecordsAreReportedOnceWhereverThePowerFails) {
  ElectUncleanly();
  brokers_.on_fatal = [](const absl::Status&) {};
  brokers_.checks_invariants = false;
  brokers_.ensemble.full_below = cluster::kLossesPath;
  for (uint64_t syncs = 0; brokers_.State()->isr.size() == 1; ++syncs) {
    ASSERT_LT(syncs, 100u);
    brokers_.Start(1);
    brokers_.disk(1).StopAfterSyncs(syncs);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.disk(1).stopped() || brokers_.State()->isr.size() == 2; }));
    brokers_.Crash(1);
  }
  brokers_.ensemble.full_below.clear();
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"truncated t-0 offsets 5 to 7"});
  EXPECT_EQ(brokers_.at(2).replicas->unacknowledged_losses(), 1u);
}

TEST_F(LossTest, B32AGracefulStopDuringAWriteOfTheHighWatermarksKeepsWhatWasNotAcknowledged) {
  Create({1, 2}, /*stored=*/false);
  brokers_.Run(brokers_.options.high_watermark_checkpoint_interval - absl::Milliseconds(500));
  brokers_.SetControllerAway(true);
  brokers_.at(2).syncs.Hold();
  brokers_.Send("not replicated");
  brokers_.Run(absl::Milliseconds(50));
  brokers_.at(1).syncs.Hold();
  brokers_.Run(absl::Milliseconds(500));
  bool closed = false;
  brokers_.at(1).replicas->CloseCleanly([&](const absl::Status& status) { closed = status.ok(); });
  brokers_.at(1).syncs.Release();
  ASSERT_TRUE(brokers_.RunUntil([&] { return closed; }));
  Restart(1);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.Replica(1) != nullptr; }));
  EXPECT_EQ(brokers_.Replica(1)->log()->end_offset(), 6);
  EXPECT_EQ(brokers_.Replica(1)->unacknowledged_from(), 5);
}

TEST_F(LossTest, B32WhatALeaderNeverAcknowledgedIsNoLossEvenAfterAnUncleanElection) {
  Create({1, 2});
  brokers_.SetControllerAway(true);
  brokers_.Crash(2);
  const auto sent = brokers_.Send("not replicated");
  brokers_.Run(absl::Milliseconds(50));
  ASSERT_EQ(brokers_.Replica(1)->log()->end_offset(), 6);
  cluster::PartitionState state = *brokers_.State();
  state.leader = kNoBroker;
  state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
  SetState(state);
  brokers_.Start(2);
  brokers_.Run(absl::Seconds(1));
  state.leader = BrokerId(2);
  state.unclean_epoch = state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
  state.isr = {BrokerId(2)};
  state.registrations = {{BrokerId(2), brokers_.at(2).registration}};
  SetState(state);
  EXPECT_EQ(Settled(), Lines{});
  EXPECT_FALSE(sent->acknowledged());
  EXPECT_EQ(brokers_.Replica(1)->log()->end_offset(), 5);
}

TEST_F(LossTest, B32WhatFollowsFromAnOperatorsElectionIsAcknowledged) {
  ElectUncleanly();
  cluster::PartitionState state = *brokers_.State();
  state.unclean_accepted = true;
  SetState(state);
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"acknowledged truncated t-0 offsets 5 to 7"});
  EXPECT_EQ(brokers_.at(1).replicas->unacknowledged_losses(), 0u);
}

TEST_F(LossTest, B32ARepairFromAnotherReplicaIsNoLoss) {
  Create({1, 2});
  const auto expect_repaired = [&](int32_t id) {
    EXPECT_EQ(Settled(), Lines{});
    EXPECT_EQ(brokers_.Log(id), brokers_.Log(3 - id));
    EXPECT_EQ(brokers_.State()->isr.size(), 2u);
  };
  CorruptWal(2);
  brokers_.Start(2);
  expect_repaired(2);
  EXPECT_FALSE(brokers_.disk(2).Files("/data/wal.corrupt.").empty());
  Kill(2);
  Shorten(2);
  brokers_.Start(2);
  expect_repaired(2);
  Kill(2);
  RemoveReplica(2);
  brokers_.Start(2);
  expect_repaired(2);
  MeetCorruption(1);
  expect_repaired(1);
  // The corrupt write-ahead log is still there, and says nothing about a later start.
  brokers_.Crash(1);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->isr.size() == 1; }));
  Restart(2);
  EXPECT_EQ(Settled(), Lines{});
  EXPECT_EQ(brokers_.State()->leader, BrokerId(2));
}

TEST_F(LossTest, B32ASoleReplicaThatIsShorterThanItsHighWatermark) {
  Create({1});
  Kill(1);
  Shorten(1);
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"short-log t-0 offsets 2 to 4"});
}

TEST_F(LossTest, B32ASoleReplicaWhoseLastBatchHasACorruptLeaderEpoch) {
  Create({1}, /*stored=*/false);
  Kill(1);
  const std::string last = "/data/t-0/00000000000000000003.log";
  brokers_.disk(1).FlipBit(last, brokers_.disk(1).Contents(last).size() / 2 + 14, 0);
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"short-log t-0 offsets 4 to 4"});
}

TEST_F(LossTest, B32ACorruptLastBatchOfASoleMemberIsNoLossWhileAnotherReplicaIsEligible) {
  Create({1, 2});
  brokers_.SetControllerAway(true);
  brokers_.Crash(2);
  const auto sent = brokers_.Send(std::string(1000, 'x'));
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.Replica(1)->log()->end_offset() == 6; }));
  Kill(1);
  const std::string last = "/data/t-0/00000000000000000003.log";
  brokers_.disk(1).FlipBit(last, brokers_.disk(1).Contents(last).size() / 3 * 2 + 14, 0);
  cluster::PartitionState state = brokers_.State().value_or(cluster::PartitionState());
  state.isr = {BrokerId(1)};
  state.alone_at = {state.leader_epoch, 6};
  state.eligible = {{BrokerId(2), state.registrations.extract(BrokerId(2)).mapped().log_dir_id}};
  SetState(state);
  brokers_.Start(1);
  brokers_.Start(2);
  brokers_.Run(absl::Seconds(1));
  ASSERT_EQ(brokers_.Replica(1)->log()->end_offset(), 5);
  state = {.leader = BrokerId(2), .leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1), .isr = {BrokerId(2)}};
  state.registrations = {{BrokerId(2), brokers_.at(2).registration}};
  SetState(state);
  EXPECT_EQ(Settled(), Lines{});
  EXPECT_EQ(brokers_.State()->isr.size(), 2u);
}

TEST_F(LossTest, B32ABatchOfALeaderWhoseJournalLackedItsEpochIsNoLoss) {
  Create({1});
  for (const bool noticed : {false, true}) {
    brokers_.at(1).syncs.Hold();
    cluster::PartitionState state = brokers_.State().value_or(cluster::PartitionState());
    state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
    SetState(state);
    brokers_.Run(absl::Milliseconds(50));
    const auto sent = brokers_.Send("not committed");
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.Replica(1)->log()->end_offset() == 6; }));
    ASSERT_FALSE(sent->answered);
    if (noticed) {  // as when the controller removes a follower
      state = brokers_.State().value_or(state);
      state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
      SetState(state);
    }
    brokers_.SetControllerAway(!noticed);
    Kill(1);
    brokers_.Run(absl::Seconds(1));
    ASSERT_EQ(brokers_.State()->leader, noticed ? kNoBroker : BrokerId(1));
    brokers_.Start(1);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.Replica(1) != nullptr; }));
    brokers_.SetControllerAway(false);
    EXPECT_EQ(Settled(), Lines{}) << noticed;
    ASSERT_EQ(brokers_.Replica(1)->log()->end_offset(), 5);
  }
}

TEST_F(LossTest, B32ASoleReplicaWhoseDirectoryIsGone) {
  Create({1});
  Kill(1);
  RemoveReplica(1);
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"replicas-lost t-0 offsets 0 to 4"});
}

TEST_F(LossTest, B32ASoleReplicaThatIsGoneBeforeItsHighWatermarkWasStored) {
  Create({1}, /*stored=*/false);
  Kill(1);
  RemoveReplica(1);
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{"replicas-lost t-0"});
}

TEST_F(LossTest, B32AllReplicasAreGone) {
  Create({1, 2});
  brokers_.SetControllerAway(true);
  for (const int32_t id : {1, 2}) {
    Kill(id);
    RemoveReplica(id);
  }
  for (const int32_t id : {1, 2}) brokers_.Start(id);
  brokers_.SetControllerAway(false);
  const Lines lines = Settled();
  EXPECT_EQ(std::ranges::count(lines, "replicas-lost t-0 offsets 0 to 4"), 1) << ::testing::PrintToString(lines);
}

TEST_F(LossTest, B32ACorruptWriteAheadLogOfASoleReplicaIsReportedOnce) {
  Create({1}, /*stored=*/false);
  CorruptWal(1);
  brokers_.Start(1);
  const Lines lines = Settled();
  EXPECT_EQ(brokers_.Log(1).size(), 5u);
  EXPECT_EQ(lines, Lines{"short-log t-0 from offset 5"});
  Write(1);
  Restart(1);
  EXPECT_EQ(Settled(), lines);
}

TEST_F(LossTest, B32ACorruptWriteAheadLogIsNotReportedAgainWhileAnotherReplicaIsOutOfSync) {
  Create({1}, /*stored=*/false);
  brokers_.CreateTopic("u", {2, 1});
  brokers_.Run(absl::Milliseconds(50));
  CorruptWal(1);
  brokers_.Run(2 * brokers_.options.replica_lag_time_max);
  brokers_.Crash(2);
  brokers_.Start(1);
  const Lines lines = Settled();
  EXPECT_EQ(lines, Lines{"short-log t-0 from offset 5"});
  Write(1);
  Restart(1);
  EXPECT_EQ(Settled(), lines);
}

TEST_F(LossTest, B32ACorruptWriteAheadLogIsNoLossIfTheStoredPositionProvesTheLogComplete) {
  ElectAfterCorruptWal(/*stored_position=*/5);
  EXPECT_EQ(Settled(), Lines{});
}

TEST_F(LossTest, B32ACorruptWriteAheadLogOfAnEligibleReplicaBelowTheStoredPositionIsReported) {
  ElectAfterCorruptWal(/*stored_position=*/7);
  EXPECT_EQ(Settled(), Lines{"short-log t-0 from offset 5"});
}

TEST_F(LossTest, B10AnEligibleHeirWhoseProcessCreatedItsDirectoryIsNotLost) {
  Create({1, 2});
  brokers_.SetControllerAway(true);
  brokers_.Crash(1);
  cluster::PartitionState state = brokers_.State().value_or(cluster::PartitionState());
  const Registration heir{0, state.registrations.at(BrokerId(2)).log_dir_id};
  state.leader = kNoBroker;
  for (const auto& member : {std::pair(BrokerId(1), state.registrations.at(BrokerId(1))), {BrokerId(2), heir}}) {
    state.isr = {member.first};
    state.registrations = {member};
    SetState(state);
    brokers_.Run(absl::Seconds(1));
  }
  brokers_.SetControllerAway(false);
  EXPECT_EQ(Settled(), Lines{});
  EXPECT_EQ(brokers_.State().value_or(state).leader, BrokerId(2));
}

TEST_F(LossTest, B32CorruptRecordsOfASoleReplicaStayAcknowledgedAfterARestart) {
  Create({1});
  MeetCorruption(1);
  EXPECT_EQ(Settled(), Lines{"corrupt-records t-0 offsets 1 to 1"});
  AcknowledgeAll();
  Restart(1);
  EXPECT_EQ(Settled(), Lines{"acknowledged corrupt-records t-0 offsets 1 to 1"});
  MeetCorruption(1, /*offset=*/4, "/data/t-0/00000000000000000003.log");
  EXPECT_EQ(std::ranges::count(Settled(), "corrupt-records t-0 offsets 4 to 4"), 1);
}

TEST_F(LossTest, B32AGapThatGrowsDownwardsIsListedAgainOnce) {
  Create({1});
  MeetCorruption(1);
  ASSERT_EQ(Settled(), Lines{"corrupt-records t-0 offsets 1 to 1"});
  AcknowledgeAll();
  brokers_.disk(1).FlipBit(kSegment, 500, 0);
  std::string out;
  ASSERT_TRUE(absl::IsDataLoss(brokers_.Replica(1)->log()->Read(0, 1, 4000, true, &out).status()));
  EXPECT_EQ(std::ranges::count(Settled(), "corrupt-records t-0 offsets 0 to 1"), 1);
  AcknowledgeAll();
  Restart(1);
  EXPECT_EQ(Settled().size(), 2U);
}

TEST_F(LossTest, B32TheSameGapInARecreatedTopicIsListedToo) {
  for (int life = 1; life <= 2; ++life) {
    Create({1});
    MeetCorruption(1);
    EXPECT_EQ(Settled(), Lines(life, "corrupt-records t-0 offsets 1 to 1"));
    brokers_.DeleteTopic("t");
  }
}

TEST_F(LossTest, B32ATopicThatVanishesIsALossAndADeletedOneIsNot) {
  Create({1}, /*stored=*/false);
  brokers_.DeleteTopic("t");
  EXPECT_EQ(Settled(), Lines{});
  Create({1}, /*stored=*/false);
  brokers_.ensemble.Commit({cluster::Write::DeleteTree(cluster::TopicPath("t"))});
  EXPECT_EQ(Settled(), Lines{"topic-vanished t-0"});
}

TEST_F(LossTest, B32ALogWhoseMoveToQuarantineWasInterruptedIsNoVanishedTopic) {
  Create({1}, /*stored=*/false);
  Kill(1);
  brokers_.DeleteTopic("t");
  ASSERT_TRUE(log::RemoveTree(&brokers_.disk(1), "/data/t-0/checkpoint").ok());
  brokers_.disk(1).Put("/data/t-0/partition.metadata", log::EncodeMetadata(MadeUpId(5, "t", BrokerId(1))));
  brokers_.Start(1);
  EXPECT_EQ(Settled(), Lines{});
  EXPECT_EQ(brokers_.at(1).replicas->quarantined().size(), 1u);
}

TEST_F(LossTest, B32ALogThatARecoveryLeftOutIsAnAcknowledgedLoss) {
  Create({1, 2}, /*stored=*/false);
  brokers_.Crash(2);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->isr.size() == 1; }));
  cluster::PartitionState state = *brokers_.State();
  state.leader_epoch = state.leader_epoch + cluster::kRecoveryEpochGap;
  state.recovered = {state.leader_epoch, {BrokerId(1)}};
  SetState(state);
  brokers_.Start(2);
  EXPECT_EQ(Settled(), Lines{"acknowledged left-out t-0"});
}

TEST_F(LossTest, B32AReportSurvivesAPowerCutWhileTheEnsembleIsUnreachable) {
  brokers_.Run(absl::Seconds(1));
  brokers_.at(1).store->Cut();
  EXPECT_FALSE(Report(0));
  EXPECT_EQ(brokers_.at(1).replicas->unacknowledged_losses(), 1u);
  ASSERT_TRUE(brokers_.RunUntil([&] { return Report(0); }));
  Restart(1);
  EXPECT_EQ(Settled(), Lines{"test t-0"});
}

TEST_F(LossTest, B32AFullDiskDoesNotHoldBackAReport) {
  brokers_.Run(absl::Seconds(1));
  brokers_.disk(1).SetCapacity(1);
  Report(0);
  EXPECT_EQ(Settled(), Lines{"test t-0"});
  EXPECT_FALSE(brokers_.disk(1).Exists("/data/losses"));
  EXPECT_TRUE(Report(0));
}

TEST_F(LossTest, B32BrokersPutBackWhatTheEnsembleForgetsUnlessItWasAcknowledged) {
  brokers_.ensemble.Commit({cluster::RecordLoss({.id = "1", .kind = "controller", .ranges = {{{"t", 0}}}})});
  ASSERT_EQ(Settled(), Lines{"controller t-0"});
  for (const int32_t id : {1, 2, 3}) brokers_.Crash(id);
  RemoveList();
  for (const int32_t id : {1, 2, 3}) brokers_.Start(id);
  EXPECT_EQ(Settled(), Lines{"controller t-0"});
  const cluster::Loss first = List().entries().at("1");
  AcknowledgeAll();
  EXPECT_EQ(brokers_.ensemble.Commit({cluster::RecordLoss(first)}).result, cluster::WriteResult::kDone);
  EXPECT_EQ(Settled(), Lines{"acknowledged controller t-0"});
  RemoveList();
  EXPECT_EQ(Settled(), Lines{});
}

}  // namespace
}  // namespace synod::broker::replication
