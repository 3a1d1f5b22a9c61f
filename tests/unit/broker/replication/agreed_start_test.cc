// B39: replicas erase only below the start offset that their leader has stored in the ensemble.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/record_batch.h"
#include "broker/replication/replica_start.h"
#include "tests/support/replica_cluster.h"
#include "tests/unit/broker/log/transaction_harness.h"

namespace synod::broker::replication {
namespace {

class AgreedStartTest : public ::testing::Test {
 protected:
  static constexpr int64_t kRecords = 12;

  static BrokerOptions QuickChecks() {
    BrokerOptions options;
    options.replica_lag_time_max = absl::Seconds(2);
    options.retention_check_interval = absl::Seconds(5);
    return options;
  }
  void Put(const std::string& path, const std::string& data) {
    cluster::Write write = cluster::Write::Put(path, data);
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  void Enable() {
    Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures({std::string(cluster::kAgreedStartFeature)}));
    cluster_.Run(absl::Seconds(1));
  }
  // Each record has a segment of its own.
  void SetRetention(int64_t ms) {
    Put(cluster::TopicConfigPath("t"),
        cluster::EncodeConfig({{"segment.bytes", "1000"}, {"retention.ms", std::to_string(ms)}}));
  }
  void Create(int64_t retention_ms = -1, const std::vector<int32_t>& replicas = {1, 2, 3}) {
    cluster_.UseRealElections();
    SetRetention(retention_ms);
    cluster_.CreateTopic("t", replicas);
    cluster_.Run(absl::Seconds(1));
    Write(kRecords);
  }
  void Write(int64_t count) {
    for (int64_t i = 0; i < count; ++i) {
      const auto sent = cluster_.Send(std::string(600, 'v'));
      ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }));
      ASSERT_TRUE(sent->acknowledged());
    }
    cluster_.Run(absl::Seconds(1));
  }
  std::optional<ErrorCode> Delete(int64_t offset) {
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = 4000;
    request.topics = {{"t", {{0, offset}}}};
    auto error = std::make_shared<std::optional<ErrorCode>>();
    cluster_.at(cluster_.State()->leader.value())
        .offsets->DeleteRecords({.version = 2}, request, [error](const protocol::DeleteRecordsResponse& response) {
          *error = static_cast<ErrorCode>(response.topics.at(0).partitions.at(0).error_code);
        });
    (void)cluster_.RunUntil([&] { return error->has_value(); });
    return *error;
  }
  // Kills the broker, and removes its two oldest segments.
  void RemoveFirstSegments(int32_t id, bool with_checkpoint = false) {
    cluster_.Crash(id, sim::CrashKind::kKeepAll);
    for (const char* name : {"00000000000000000000.log", "00000000000000000001.log"})
      ASSERT_TRUE(cluster_.disk(id).Remove(std::string("/data/t-0/") + name).ok());
    if (with_checkpoint) {
      ASSERT_TRUE(cluster_.disk(id).Remove("/data/t-0/checkpoint").ok());
    }
  }
  void Restart(int32_t id) {
    if (cluster_.up(id)) cluster_.Crash(id, sim::CrashKind::kKeepAll);
    cluster_.Start(id);
    cluster_.Run(absl::Seconds(6));
  }
  std::vector<int64_t> Starts() {
    std::vector<int64_t> starts;
    for (int32_t id = 1; id <= 3; ++id) {
      if (const Partition* const replica = cluster_.Replica(id)) starts.push_back(replica->log()->start_offset());
    }
    return starts;
  }
  void ExpectAllRecordsEverywhere() {
    EXPECT_EQ(cluster_.State()->isr.size(), 3u);
    for (int32_t id = 1; id <= 3; ++id) EXPECT_EQ(std::ssize(cluster_.Log(id)), kRecords) << "broker " << id;
  }

  ReplicaCluster cluster_{1, 3, QuickChecks()};
};

TEST_F(AgreedStartTest, AReplicaWithoutItsFirstSegmentsCopiesThemAgainBeforeItLeads) {
  Enable();
  Create();
  RemoveFirstSegments(2);
  Restart(2);
  Restart(1);
  ASSERT_EQ(cluster_.State()->leader, BrokerId(2));
  ExpectAllRecordsEverywhere();
}

TEST_F(AgreedStartTest, SoDoesOneThatHasLostItsCheckpointToo) {
  Enable();
  Create(/*retention_ms=*/3'600'000);
  RemoveFirstSegments(2, /*with_checkpoint=*/true);
  Restart(2);
  ExpectAllRecordsEverywhere();
}

TEST_F(AgreedStartTest, SoDoesOneWhoseLossAnEarlierReleaseHadAccepted) {
  Enable();
  Create();
  ASSERT_TRUE(cluster_.Replica(2)->log()->RaiseStart(2).ok());
  Restart(2);
  ExpectAllRecordsEverywhere();
}

TEST_F(AgreedStartTest, ALostCheckpointAloneIsNoDamage) {
  Enable();
  Create(/*retention_ms=*/3'600'000);
  ASSERT_TRUE(cluster_.Replica(2)->log()->RaiseStart(2).ok());  // as on a full disk
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  ASSERT_TRUE(cluster_.disk(2).Remove("/data/t-0/checkpoint").ok());
  Restart(2);
  EXPECT_EQ(Starts(), (std::vector<int64_t>{0, 2, 0}));
}

TEST_F(AgreedStartTest, FollowersKeepWhatTheirLeaderLacks) {
  Enable();
  Create(/*retention_ms=*/3'600'000);
  ASSERT_TRUE(cluster_.Replica(1)->log()->RaiseStart(5).ok());
  Write(1);
  cluster_.Run(absl::Seconds(20));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{5, 0, 0}));
  EXPECT_EQ(cluster_.State()->start, AgreedStart());
}

TEST_F(AgreedStartTest, AReplicaThatIsAlreadyDamagedDoesNotSetTheFirstValue) {
  Create();
  ASSERT_EQ(Delete(2), ErrorCode::kNone);
  ASSERT_TRUE(cluster_.Replica(3)->log()->RaiseStart(7).ok());
  Write(1);
  ASSERT_EQ(cluster_.State()->start, std::nullopt);
  Enable();
  Write(1);
  cluster_.Run(absl::Seconds(6));
  EXPECT_EQ(cluster_.State()->start, (AgreedStart{.offset = 2, .deleted = 2}));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{2, 2, 2}));
  EXPECT_EQ(cluster_.Log(3), cluster_.Log(1));
}

TEST_F(AgreedStartTest, ALeaderAloneKeepsADeletionFromBeforeTheFeature) {
  Create();
  for (const int32_t id : {2, 3}) {
    cluster_.Crash(id);
    cluster_.Run(absl::Seconds(4));
  }
  ASSERT_EQ(Delete(5), ErrorCode::kNone);
  cluster_.Crash(1, sim::CrashKind::kKeepAll);
  Enable();
  for (const int32_t id : {2, 3}) cluster_.Start(id);
  Restart(1);
  cluster_.Run(absl::Seconds(6));
  EXPECT_EQ(cluster_.State()->start, (AgreedStart{.offset = 5, .deleted = 5}));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{5, 5, 5}));
}

// In a topic with retention, the first value does not tell a deletion from expiry.
TEST_F(AgreedStartTest, AReplicaAppliesItsFirstValueBeforeItServes) {
  Create(/*retention_ms=*/3'600'000);
  cluster_.Crash(3, sim::CrashKind::kKeepAll);
  cluster_.Run(absl::Seconds(4));
  ASSERT_EQ(Delete(5), ErrorCode::kNone);
  for (const int32_t id : {1, 2}) cluster_.Crash(id, sim::CrashKind::kKeepAll);
  Enable();
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  ASSERT_TRUE(cluster_.RunUntil([&] {
    const Partition* const replica = cluster_.Replica(3);
    return replica != nullptr && replica->follower().IsReadable();
  }));
  EXPECT_EQ(cluster_.Replica(3)->log()->start_offset(), 5);
}

// A link or a backup that is behind would not report the records as lost.
TEST_F(AgreedStartTest, ExpiryFromBeforeTheFeatureIsNoRequestedDeletion) {
  Create(/*retention_ms=*/3000);
  ASSERT_TRUE(cluster_.RunUntil([&] { return Starts() == std::vector<int64_t>(3, kRecords); }));
  Restart(1);
  Enable();
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->start.has_value(); }));
  EXPECT_EQ(cluster_.State()->start, (AgreedStart{.offset = kRecords}));
}

TEST_F(AgreedStartTest, ALinksSkipIsAgreedAlthoughANewEpochComesFirst) {
  Enable();
  Create();
  Partition* const leader = cluster_.Replica(1);
  Put(cluster::LinkedTopicPath(leader->topic_id()), cluster::EncodeLinkedTopic({.link = "west", .name = "t"}));
  cluster::PartitionState state = *cluster_.State();
  state.leader_epoch = LeaderEpoch(cluster::kLinkEpochGap);
  Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  ASSERT_TRUE(cluster_.RunUntil([&] { return leader->linked() && leader->epoch() == state.leader_epoch; }));
  cluster_.Run(absl::Seconds(1));

  // The new epoch makes the leader's write of the start fail.
  state = *cluster_.State();
  state.leader_epoch = state.leader_epoch + 1;
  Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  leader->start().FollowSource(100, /*deleted=*/0);
  ASSERT_TRUE(leader->AppendCopied(log::Stamped(BatchBuilder().Add("k", "v", log::kNow).Build(), 100, 0)).ok());
  cluster_.Run(absl::Seconds(20));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{100, 100, 100}));
  EXPECT_EQ(cluster_.State()->isr.size(), 3u);
}

TEST_F(AgreedStartTest, OnlyTheLeadersRetentionErases) {
  Enable();
  Create(/*retention_ms=*/3'600'000);
  TopicSettings wrong = cluster_.Replica(2)->log()->settings();
  wrong.retention_ms = 1;
  cluster_.Replica(2)->log()->SetSettings(wrong);
  cluster_.Run(absl::Seconds(20));
  ExpectAllRecordsEverywhere();
  SetRetention(1000);
  cluster_.Run(absl::Seconds(12));
  EXPECT_EQ(cluster_.State()->start, (AgreedStart{.offset = kRecords}));
  for (int32_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster_.Replica(id)->log()->size_bytes(), 0) << "broker " << id;
}

TEST_F(AgreedStartTest, DeletedRecordsDoNotReturnWithAReplicaThatMissedTheDeletion) {
  Enable();
  Create();
  cluster_.UseRealElections(/*unclean=*/true);
  cluster_.Crash(3);
  cluster_.Run(absl::Seconds(4));
  Write(5);
  ASSERT_EQ(Delete(kRecords + 2), ErrorCode::kNone);
  EXPECT_EQ(cluster_.State()->start, (AgreedStart{.offset = kRecords + 2, .deleted = kRecords + 2}));
  for (const int32_t id : {1, 2}) cluster_.Crash(id);
  Restart(3);
  ASSERT_EQ(cluster_.State()->leader, BrokerId(3));
  EXPECT_EQ(Starts(), std::vector<int64_t>{kRecords + 2});
  EXPECT_EQ(cluster_.Replica(3)->log()->end_offset(), kRecords + 2);
}

TEST_F(AgreedStartTest, ADeletionThatWasStoredButNotAppliedTakesEffectWithTheNextState) {
  Enable();
  Create();
  cluster::PartitionState state = *cluster_.State();
  state.start = {.offset = 3, .deleted = 3};
  Partition& follower = *cluster_.Replica(2);
  ASSERT_TRUE(follower.log()->SetStoredStart({state.leader_epoch, *state.start}).ok());
  ASSERT_TRUE(follower.start().OnState(state, /*feature_in_force=*/true));
  EXPECT_EQ(follower.log()->start_offset(), 3);
}

TEST_F(AgreedStartTest, WithoutTheEnsembleOnlyAFullDiskDropsExpiredRecords) {
  Enable();
  Create(/*retention_ms=*/20'000);
  for (int32_t id = 1; id <= 3; ++id) cluster_.at(id).store->refuse_one_in = 1;
  cluster_.Run(absl::Seconds(40));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{0, 0, 0}));
  cluster_.disk(2).SetCapacity(cluster_.disk(2).used_bytes());
  cluster_.Run(absl::Seconds(3));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{0, kRecords - 1, 0}));
  cluster_.disk(2).SetCapacity(sim::SimDisk::kUnlimited);
  Restart(2);
  EXPECT_EQ(cluster_.Replica(2)->log()->damaged_from(), -1);
  cluster_.at(1).store->refuse_one_in = 0;
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(Starts(), (std::vector<int64_t>{kRecords, kRecords, kRecords}));
  EXPECT_EQ(cluster_.State()->isr.size(), 3u);
  EXPECT_TRUE(cluster_.at(1).image.losses().entries().empty());
}

TEST_F(AgreedStartTest, TheStartRisesInAnEnsembleAtItsMemoryLimit) {
  Enable();
  Create();
  const size_t size = cluster_.ensemble.Get(cluster::PartitionStatePath({"t", 0}))->data.size();
  cluster_.ensemble.full_below = "/brokers";
  cluster_.ensemble.full_of_memory = true;
  EXPECT_EQ(Delete(11), ErrorCode::kNone);
  EXPECT_EQ(cluster_.ensemble.Get(cluster::PartitionStatePath({"t", 0}))->data.size(), size);
}

TEST_F(AgreedStartTest, PartitionsThatExpireInOneRoundShareAFewWrites) {
  constexpr int32_t kPartitions = 200;
  cluster_.checks_invariants = false;
  Enable();
  SetRetention(-1);
  cluster_.CreateTopic("t", {1}, kPartitions);
  cluster_.Run(absl::Seconds(2));
  const OwnedBytes batch = OwnedBytes(BatchBuilder().Add("k", "v", cluster_.clock.WallMillis()).Build()).Keep();
  for (int32_t i = 0; i < kPartitions; ++i) ASSERT_EQ(cluster_.Replica(1, "t", i)->Append(batch).base_offset, 0);
  cluster_.Run(absl::Seconds(2));
  SetRetention(1);
  int writes = 0;
  cluster_.ensemble.Observe([&writes](const auto&, int64_t) { ++writes; });
  cluster_.Run(absl::Seconds(12));
  for (int32_t i = 0; i < kPartitions; ++i) ASSERT_EQ(cluster_.Replica(1, "t", i)->log()->start_offset(), 1) << i;
  EXPECT_LE(writes, 12);
}

// B41
TEST_F(AgreedStartTest, ASuccessorIsReadyOnceItHasWhatTheLeaderAcknowledgedAlone) {
  Enable();
  Create();
  cluster_.at(2).syncs.Hold();
  const auto before = cluster_.Send("before", /*acks=*/1);
  ASSERT_TRUE(before->acknowledged());
  cluster::PartitionState state = *cluster_.State();
  state.successor = BrokerId(2);
  Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  cluster_.Run(absl::Milliseconds(300));
  const auto during = cluster_.Send("during", /*acks=*/1);
  cluster_.Run(absl::Milliseconds(300));
  EXPECT_FALSE(cluster_.State()->successor_is_ready);
  EXPECT_FALSE(during->answered);
  cluster_.at(2).syncs.Release();
  cluster_.Run(absl::Milliseconds(50));
  EXPECT_TRUE(cluster_.State()->successor_is_ready);
  EXPECT_TRUE(during->acknowledged());
}

TEST_F(AgreedStartTest, NoFollowerJoinsALeaderThatIsAboutToStop) {
  Create(/*retention_ms=*/-1, {1, 2});
  cluster_.Crash(2);
  cluster_.Run(absl::Seconds(4));
  cluster_.at(1).replicas->PrepareToStop([] {});
  Restart(2);
  EXPECT_EQ(cluster_.Log(2), cluster_.Log(1));
  EXPECT_EQ(cluster_.State()->isr, std::vector{BrokerId(1)});
}

}  // namespace
}  // namespace synod::broker::replication
