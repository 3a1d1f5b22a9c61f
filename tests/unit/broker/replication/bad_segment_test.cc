// B27: a leader whose last segment has a bad sector, and holds a record that its followers lack.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/read_error.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class BadSegmentTest : public ::testing::Test {
 protected:
  explicit BadSegmentTest(const std::string& min_insync_replicas = "1")
      : cluster_(1, 2, Options(min_insync_replicas)) {}
  static BrokerOptions Options(const std::string& min_insync_replicas) {
    BrokerOptions options;
    options.topic_defaults = {{"min.insync.replicas", min_insync_replicas}};
    options.replica_lag_time_max = absl::Seconds(2);
    options.scrub_interval = absl::ZeroDuration();
    return options;
  }
  // Broker 2 fetches nothing more until its syncs are released.
  void SetUp() override {
    cluster_.SetFeatures(cluster::SupportedFeatures());
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2});
    cluster_.Run(absl::Seconds(1));
    cluster_.Send("committed");
    cluster_.Run(absl::Seconds(1));
    cluster_.at(2).syncs.Hold();
    cluster_.Send("copied");
    cluster_.Run(absl::Milliseconds(50));
    last_ = cluster_.Send("only on the leader");
    cluster_.Run(absl::Milliseconds(50));
    ASSERT_EQ(cluster_.Replica(2)->log()->end_offset(), 2);
  }
  void BreakTheLeadersSegment() {
    cluster_.disk(1).BreakSector("/data/t-0/00000000000000000000.log", 0);
    log::PartitionLog& log = *cluster_.Replica(1)->log();
    std::string out;
    log.DistrustPageCache();
    ASSERT_TRUE(log::IsReadError(log.Read(0, 1, 4000, true, &out).status()));
    cluster_.Replica(1)->CheckInSync();
  }
  // Makes broker 2 the leader and the only in-sync replica, whatever its log lacks.
  void ElectTheFollower(bool unclean) {
    cluster_.at(2).syncs.Release();
    cluster_.SetControllerAway(true);
    cluster::PartitionState state = *cluster_.State();
    state.leader = BrokerId(2);
    state.leader_epoch = state.leader_epoch + 1;
    if (unclean) state.unclean_epoch = state.leader_epoch;
    state.isr = {state.leader};
    state.registrations = {{state.leader, cluster_.at(2).registration}};
    cluster_.ensemble.Commit(
        {cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state))});
  }
  bool HandsOver() {
    return cluster_.RunUntil([&] { return cluster_.State()->leader == BrokerId(2); });
  }

  ReplicaCluster cluster_;
  std::shared_ptr<ReplicaCluster::Sent> last_;
};

TEST_F(BadSegmentTest, TheLeaderDoesNotCommitAloneWhatItCannotRead) {
  // The follower's lag reaches its limit before the read error has lasted that long.
  cluster_.Run(absl::Milliseconds(1500));
  BreakTheLeadersSegment();
  EXPECT_TRUE(HandsOver());
  EXPECT_FALSE(last_->acknowledged());
}

TEST_F(BadSegmentTest, TheFormerLeaderReplacesTheSegmentAlthoughItsEndHasDiverged) {
  BreakTheLeadersSegment();
  ASSERT_TRUE(HandsOver());
  cluster_.at(2).syncs.Release();
  cluster_.Run(absl::Milliseconds(500));
  cluster_.Send("from the new leader");
  cluster_.Run(absl::Seconds(30));
  ASSERT_EQ(cluster_.State()->isr.size(), 2u);
  EXPECT_EQ(cluster_.Log(1),
            (std::map<int64_t, std::string>{{0, "committed"}, {1, "copied"}, {2, "from the new leader"}}));
}

TEST_F(BadSegmentTest, ALeaderThatIsAloneAcknowledgesNoMoreRecordsInIt) {
  ASSERT_TRUE(cluster_.RunUntil([&] { return last_->answered; }) && last_->acknowledged());
  BreakTheLeadersSegment();
  const auto sent = cluster_.Send("later");
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  const auto unreadable = cluster_.Replica(1)->log()->unreadable_segment();
  ASSERT_TRUE(unreadable.has_value()) << "the record was written over the bad sector";
  EXPECT_EQ(unreadable->end_offset, sent->offset);
}

// The segment may become readable again, and nothing else has that record (B28).
TEST_F(BadSegmentTest, ItIsKeptIfTheLeaderLacksACommittedRecordOfIt) {
  ASSERT_TRUE(cluster_.RunUntil([&] { return last_->answered; }) && last_->acknowledged());
  BreakTheLeadersSegment();
  ElectTheFollower(/*unclean=*/false);
  cluster_.Run(absl::Seconds(30));
  ASSERT_EQ(cluster_.Replica(2)->log()->end_offset(), 2);
  EXPECT_EQ(cluster_.Replica(1)->log()->end_offset(), 3);
}

// A leader in between may have committed the record, and this replica cannot know whether there was one.
TEST_F(BadSegmentTest, ItIsKeptAfterAnotherReplicaHasWonAnUncleanElection) {
  BreakTheLeadersSegment();
  ElectTheFollower(/*unclean=*/true);
  cluster_.Run(absl::Seconds(30));
  ASSERT_FALSE(last_->acknowledged());
  ASSERT_EQ(cluster_.Replica(2)->log()->end_offset(), 2);
  EXPECT_EQ(cluster_.Replica(1)->log()->end_offset(), 3);
}

class BadSegmentOfTwoCopiesTest : public BadSegmentTest {
 protected:
  BadSegmentOfTwoCopiesTest() : BadSegmentTest("2") {}
};

// No other replica can join the heir, so the partition takes no writes until this one does.
TEST_F(BadSegmentOfTwoCopiesTest, AnEligibleReplicaDropsItTooAndIsNotTakenForCompleteMeanwhile) {
  BreakTheLeadersSegment();
  ASSERT_TRUE(HandsOver());
  ASSERT_TRUE(cluster_.State()->eligible.contains(BrokerId(1)));
  cluster_.at(2).syncs.Release();
  const log::PartitionLog& log = *cluster_.Replica(1)->log();
  ASSERT_TRUE(cluster_.RunUntil([&] { return log.end_offset() < 3; }));
  EXPECT_TRUE(log.end_in_doubt());
  ASSERT_TRUE(cluster_.RunUntil([&] { return !cluster_.Replica(2)->leadership()->under_min_insync(); }));
  const auto sent = cluster_.Send("from the new leader");
  EXPECT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  EXPECT_FALSE(log.end_in_doubt());
  EXPECT_EQ(cluster_.Log(1),
            (std::map<int64_t, std::string>{{0, "committed"}, {1, "copied"}, {2, "from the new leader"}}));
}

TEST_F(BadSegmentOfTwoCopiesTest, TheDoubtSurvivesACrashRightAfterTheTruncation) {
  BreakTheLeadersSegment();
  ASSERT_TRUE(HandsOver());
  cluster_.at(2).syncs.Release();
  cluster_.at(1).syncs.Hold();
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1)->log()->end_offset() < 3; }));
  const TopicId id = cluster_.Replica(1)->topic_id();
  cluster_.Crash(1, sim::CrashKind::kLoseAll);
  const auto reopened = log::PartitionLog::Open(&cluster_.disk(1), "/data/t-0", id, TopicSettings(), false, 0);
  ASSERT_TRUE(reopened.ok()) << reopened.status();
  EXPECT_TRUE((*reopened)->end_in_doubt());
}

// That election does not wait for the heir, so it counts as unclean.
TEST_F(BadSegmentOfTwoCopiesTest, ItIsDroppedAlsoAfterItsReplicaHasLedWhileTheHeirRestarted) {
  BreakTheLeadersSegment();
  ASSERT_TRUE(HandsOver());
  cluster_.SetControllerAway(true);
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  cluster::PartitionState state = *cluster_.State();
  state.leader = BrokerId(1);
  state.unclean_epoch = state.leader_epoch = state.leader_epoch + 1;
  state.eligible = {{BrokerId(2), state.registrations.at(BrokerId(2)).log_dir_id}};
  state.isr = {state.leader};
  state.registrations = {{state.leader, cluster_.at(1).registration}};
  cluster_.ensemble.Commit(
      {cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state))});
  cluster_.SetControllerAway(false);
  cluster_.Run(absl::Seconds(1));
  ASSERT_EQ(cluster_.Replica(1)->role(), Partition::Role::kLeader);
  cluster_.Start(2);
  ASSERT_TRUE(HandsOver());
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
  EXPECT_EQ(cluster_.Log(1), (std::map<int64_t, std::string>{{0, "committed"}, {1, "copied"}}));
}

}  // namespace
}  // namespace synod::broker::replication
