// Replicas that return after they missed something: a removed tombstone (B19, B20), or their own assignment (B21).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/log_files.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class LaggingReplicaTest : public ::testing::Test {
 protected:
  static BrokerOptions QuickCompaction() {
    BrokerOptions options;
    options.topic_defaults = {{"cleanup.policy", "compact"},
                              {"delete.retention.ms", "1000"},
                              {"segment.ms", "100"},
                              {"min.cleanable.dirty.ratio", "0.01"}};
    options.min_insync_replicas = 1;
    options.retention_check_interval = absl::Milliseconds(500);
    options.replica_lag_time_max = absl::Seconds(2);
    return options;
  }
  LaggingReplicaTest() {
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2, 3});
    cluster_.Run(absl::Milliseconds(50));
  }
  void Store(const std::string& path, const std::string& data) {
    cluster::Write write = cluster::Write::Put(path, data);
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  void EnableFeatures() {
    Store(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
  }
  void Write(const std::string& key, std::optional<std::string_view> value) {
    const auto sent = cluster_.SendKeyed(key, value);
    ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  }
  void WriteUntilTombstonesExpire() {
    for (int i = 0; i < 20; ++i) {
      Write("other", "filler");
      cluster_.Run(absl::Milliseconds(300));
    }
  }
  bool Has(int32_t id, const std::string& value) {
    return ::testing::Value(cluster_.Log(id), ::testing::Contains(::testing::Pair(::testing::_, value)));
  }
  void DeleteAKeyWhile3IsDown() {
    Write("kept", "kept value");
    Write("erased", "erased value");
    cluster_.Crash(3, sim::CrashKind::kKeepAll);
    Write("erased", std::nullopt);
    WriteUntilTombstonesExpire();
  }
  void ExpectAllAgree() {
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 3; }));
    WriteUntilTombstonesExpire();
    for (const int32_t id : {1, 2, 3}) {
      EXPECT_TRUE(Has(id, "kept value")) << id;
      EXPECT_FALSE(Has(id, "erased value")) << id;
      EXPECT_FALSE(Has(id, "deleted erased")) << id;
    }
  }
  void Assign(const std::vector<int32_t>& replicas) {
    cluster::TopicInfo topic = *cluster::DecodeTopic(cluster_.ensemble.Get(cluster::TopicPath("t"))->data);
    topic.partitions[0].replicas = std::vector<BrokerId>(replicas.begin(), replicas.end());
    Store(cluster::TopicPath("t"), cluster::EncodeTopic(topic));
  }

  ReplicaCluster cluster_{1, 3, QuickCompaction()};
};

TEST_F(LaggingReplicaTest, B19AFollowerThatMissedARemovedTombstoneCopiesTheLogAgain) {
  EnableFeatures();
  DeleteAKeyWhile3IsDown();
  ASSERT_FALSE(Has(1, "deleted erased"));
  cluster_.Start(3);
  ExpectAllAgree();
}

TEST_F(LaggingReplicaTest, B29AFollowerIsNotInSyncUntilACheckpointConfirmsItsGap) {
  EnableFeatures();
  Write("kept", "kept value");
  cluster_.Crash(3, sim::CrashKind::kKeepAll);
  WriteUntilTombstonesExpire();
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(3) != nullptr; }));
  // Another program fills the disk between the append of the fetched batches and their sync.
  log::PartitionLog& log = *cluster_.Replica(3)->log();
  std::string fetched;
  ASSERT_TRUE(cluster_.Replica(1)->log()->Read(log.end_offset(), INT64_MAX, 1 << 20, true, &fetched).ok());
  ASSERT_GT(BatchHeader::Decode(fetched).base_offset, log.end_offset());
  ASSERT_TRUE(log.AppendAsFollower(fetched, cluster_.clock.WallMillis()).ok());
  LogDirectory& directory = *cluster_.Replica(3)->directory();
  directory.log_files()->space()->ReleaseBallast();
  cluster_.disk(3).SetCapacity(0);
  const uint64_t synced_files = directory.syncs()->files();
  cluster_.Run(absl::Seconds(5));
  EXPECT_EQ(cluster_.State()->isr.size(), 2u);
  EXPECT_FALSE(cluster_.Replica(3)->IsSynced());
  EXPECT_LT(directory.syncs()->files() - synced_files, 50u);
  cluster_.disk(3).SetCapacity(sim::SimDisk::kUnlimited);
  ExpectAllAgree();
}

TEST_F(LaggingReplicaTest, B32AnEpochThatTheLeaderHasCompactedAwayIsNoLoss) {
  EnableFeatures();
  const auto restart = [this](int32_t id) {
    cluster_.Crash(id, sim::CrashKind::kKeepAll);
    cluster_.Run(absl::Seconds(1));
    cluster_.Start(id);
    cluster_.Run(absl::Seconds(3));
  };
  Write("kept", "kept value");
  restart(1);
  Write("other", "the only record of its epoch");
  cluster_.Run(absl::Seconds(10));
  cluster_.Crash(3, sim::CrashKind::kKeepAll);
  restart(2);
  WriteUntilTombstonesExpire();
  ASSERT_FALSE(Has(2, "the only record of its epoch"));
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(2), "/data").ok());
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(10));
  restart(1);
  cluster_.Start(3);
  ExpectAllAgree();
  EXPECT_THAT(cluster_.at(3).image.losses().entries(), ::testing::IsEmpty());
}

TEST_F(LaggingReplicaTest, B20WithoutTheFeatureEveryReplicaKeepsTombstonesForOneThatIsDown) {
  DeleteAKeyWhile3IsDown();
  EXPECT_TRUE(Has(1, "deleted erased"));
  EXPECT_TRUE(Has(2, "deleted erased"));
  cluster_.Start(3);
  ExpectAllAgree();
}

TEST_F(LaggingReplicaTest, B20ABrokerThatWasRolledBackSuspendsTheFeature) {
  EnableFeatures();
  Store(cluster::KnownBrokerPath(BrokerId(3)), cluster::EncodeKnownBroker({}));
  DeleteAKeyWhile3IsDown();
  EXPECT_TRUE(Has(1, "deleted erased"));
}

TEST_F(LaggingReplicaTest, B21AnUnassignedReplicaKeepsWhatItReportedUntilTheEpochEnds) {
  Assign({1, 2});
  cluster_.Run(absl::Seconds(1));
  Write("key", "acknowledged");
  ASSERT_EQ(cluster_.Replica(3), nullptr);
  // It catches up, and its move is cancelled before the leader has added it to the in-sync set.
  cluster_.SetControllerAway(true);
  Assign({1, 2, 3});
  ASSERT_TRUE(cluster_.RunUntil([&] { return Has(3, "acknowledged"); }));
  cluster_.Run(absl::Milliseconds(20));
  Assign({1, 2});
  cluster_.Run(absl::Seconds(1));
  ASSERT_EQ(cluster_.State()->isr.size(), 2u);
  EXPECT_TRUE(Has(3, "acknowledged")) << "if it is assigned again, the leader adds it on its old offset";
  cluster_.SetControllerAway(false);
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.Replica(3), nullptr);
}

TEST_F(LaggingReplicaTest, B21AReplicaThatWasStillCopyingIsErasedWithoutTheController) {
  Assign({1, 2});
  cluster_.Run(absl::Seconds(1));
  for (int i = 0; i < 30; ++i) Write(std::to_string(i), std::string(2000, 'x'));
  cluster_.SetControllerAway(true);
  cluster_.Crash(3, sim::CrashKind::kKeepAll);
  cluster_.options.replica_fetch_max_bytes = cluster_.options.replica_fetch_response_max_bytes = 1000;
  cluster_.Start(3);
  Assign({1, 2, 3});
  ASSERT_TRUE(cluster_.RunUntil([&] { return !cluster_.Log(3).empty(); }));
  Assign({1, 2});
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.Replica(3), nullptr);
}

// The answer to the earlier fetch would otherwise be appended after a gap, as if the leader had compacted its log.
TEST(CorruptFollowerTest, B6AFetchInFlightIsDiscardedWhenTheFollowerTruncatesCorruptRecords) {
  ReplicaCluster brokers;
  brokers.CreateTopic("t", {1, 2, 3});
  brokers.Run(absl::Milliseconds(50));
  const auto sent = brokers.Send("acknowledged");
  ASSERT_TRUE(brokers.RunUntil([&] { return sent->acknowledged(); }));
  brokers.SetControllerAway(true);
  brokers.disk(3).FlipBit("/data/t-0/00000000000000000000.log", 16, 0);  // the magic byte
  log::PartitionLog* const corrupt = brokers.Replica(3)->log();
  std::string bytes;
  ASSERT_TRUE(absl::IsDataLoss(corrupt->Read(0, 1, 1000, true, &bytes).status()));
  cluster::PartitionState state = *brokers.State();
  std::erase(state.isr, BrokerId(3));
  const auto shrink = cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  ASSERT_EQ(brokers.ensemble.Commit({shrink}).result, cluster::WriteResult::kDone);
  ASSERT_TRUE(brokers.RunUntil([&] { return corrupt->end_offset() == 0; }));
  brokers.Send("next");
  ASSERT_TRUE(brokers.RunUntil([&] { return corrupt->end_offset() == 2; }));
  EXPECT_EQ(brokers.Log(3), brokers.Log(1));
}

}  // namespace
}  // namespace synod::broker::replication
