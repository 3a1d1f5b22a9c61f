// What a replica does about read errors (B27), and with committed records that it must truncate (B28).
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/admin/brokers/damage.h"
#include "broker/log/read_error.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/replication/replica_rewind.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class TruncatedRecordsTest : public ::testing::Test {
 protected:
  using Records = std::map<int64_t, std::string>;
  static constexpr char kFirstSegment[] = "/data/t-0/00000000000000000000.log";

  static BrokerOptions Options() {
    BrokerOptions options;
    options.topic_defaults = {{"segment.bytes", "4000"}, {"min.insync.replicas", "1"}};
    options.replica_lag_time_max = absl::Seconds(3);
    options.high_watermark_checkpoint_interval = absl::Hours(1);
    options.truncated_retention = absl::Minutes(1);
    return options;
  }
  void SetUp() override {
    brokers_.UseRealElections(/*unclean=*/true);
    brokers_.CreateTopic("t", {1, 2});
    ASSERT_TRUE(AllInSync());
    brokers_.Run(absl::Milliseconds(50));
    Write(9);  // three segments
  }
  bool AllInSync() {
    return brokers_.RunUntil([&] { return brokers_.State().has_value() && brokers_.State()->isr.size() == 2; });
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const auto sent = brokers_.Send(std::to_string(written_.size()) + std::string(1000, 'x'));
      ASSERT_TRUE(brokers_.RunUntil([&] { return sent->answered; }) && sent->acknowledged());
      written_[sent->offset] = sent->value;
    }
  }
  Records WrittenFrom(int64_t offset) const { return {written_.lower_bound(offset), written_.end()}; }

  // Broker 1 alone acknowledges offsets 9 to 13 and crashes. Broker 2 is elected without them.
  void ElectUncleanly() {
    brokers_.Crash(2);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->isr.size() == 1; }));
    Write(5);
    brokers_.Crash(1);
    brokers_.Start(2);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->leader == BrokerId(2); }));
  }
  const std::map<Quarantine::Contents::key_type, int64_t>& SetAside(int32_t id) {
    return brokers_.at(id).replicas->directories().Find("/data")->quarantine()->truncated();
  }
  // As `synod topic adopt` does it.
  Records Adopt(int32_t id) {
    if (SetAside(id).empty()) return {};
    const auto [topic_id, name] = SetAside(id).begin()->first;
    cluster::TopicInfo topic;
    topic.id = topic_id;
    topic.partitions.emplace_back().replicas = {BrokerId(id)};
    brokers_.ensemble.Commit({cluster::Write::Create(cluster::TopicPath(name.topic), cluster::EncodeTopic(topic))});
    brokers_.Run(absl::Milliseconds(100));
    return brokers_.Log(id, name.topic);
  }
  // What a fetch does.
  void MeetReadError(int32_t id) {
    std::string out;
    ASSERT_TRUE(log::IsReadError(brokers_.Replica(id)->log()->Read(0, 1, 4000, true, &out).status()));
    brokers_.Replica(id)->CheckInSync();
  }

  ReplicaCluster brokers_{1, 2, Options()};
  Records written_;
};

TEST_F(TruncatedRecordsTest, B28RecordsLostInAnUncleanElectionCanBeReadBackWhateverTheStoredHighWatermark) {
  ElectUncleanly();
  brokers_.Start(1);
  ASSERT_TRUE(AllInSync());
  EXPECT_EQ(brokers_.Log(1).size(), 9u);
  brokers_.Run(absl::Seconds(2));
  EXPECT_EQ(brokers_.at(2).image.quarantine_reports().size(), 1u);
  EXPECT_EQ(Adopt(1), WrittenFrom(9));
  EXPECT_TRUE(brokers_.disk(1).Files("/data/quarantine/").empty());
}

TEST_F(TruncatedRecordsTest, B28PowerCutsAtEverySyncLoseNothing) {
  ElectUncleanly();
  brokers_.on_fatal = [](const absl::Status&) {};
  brokers_.checks_invariants = false;
  uint64_t syncs = 0;
  for (bool cut = false; !cut; ++syncs) {
    ASSERT_LT(syncs, 100u);
    brokers_.Start(1);
    brokers_.disk(1).StopAfterSyncs(syncs);
    ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.disk(1).stopped() || brokers_.State()->isr.size() == 2; }));
    cut = !brokers_.disk(1).stopped();
    brokers_.Crash(1);
  }
  EXPECT_GT(syncs, 8u);
  brokers_.Start(1);
  ASSERT_TRUE(AllInSync());
  brokers_.Run(absl::Seconds(1));
  EXPECT_TRUE(brokers_.disk(1).Files("/data/quarantine/~").empty());
  EXPECT_EQ(Adopt(1), WrittenFrom(9));
}

TEST_F(TruncatedRecordsTest, B28NothingIsTruncatedWhileTheCopyDoesNotFit) {
  ElectUncleanly();
  ASSERT_TRUE(log::ReplayWriteAheadLog(&brokers_.disk(1), "/data").ok());  // or the start would free space
  brokers_.disk(1).SetCapacity(brokers_.disk(1).used_bytes() + 3000);
  brokers_.Start(1);
  brokers_.Run(absl::Seconds(5));
  EXPECT_EQ(brokers_.Log(1), written_);
  EXPECT_FALSE(brokers_.disk(1).IsDirectory("/data/quarantine")) << "a copy was begun";
  brokers_.disk(1).SetCapacity(sim::SimDisk::kUnlimited);
  ASSERT_TRUE(AllInSync());
  EXPECT_EQ(Adopt(1), WrittenFrom(9));
}

TEST_F(TruncatedRecordsTest, B28TheCopyExpiresAlsoAcrossARestart) {
  ElectUncleanly();
  brokers_.Start(1);
  ASSERT_TRUE(AllInSync());
  brokers_.Run(absl::Seconds(50));
  brokers_.Crash(1);
  brokers_.Start(1);
  brokers_.Run(absl::Seconds(5));
  EXPECT_EQ(SetAside(1).size(), 1u);
  brokers_.Run(absl::Seconds(10));
  EXPECT_TRUE(brokers_.disk(1).Files("/data/quarantine/").empty());
  EXPECT_TRUE(brokers_.at(2).image.quarantine_reports().empty());
}

TEST_F(TruncatedRecordsTest, B28AnOrdinaryFailoverSetsNothingAside) {
  brokers_.at(2).syncs.Hold();
  brokers_.SetControllerAway(true);
  brokers_.Send("not committed");
  brokers_.Run(absl::Milliseconds(10));
  ASSERT_EQ(brokers_.Log(1).size(), 10u);
  brokers_.Crash(1);
  brokers_.Crash(2);
  brokers_.Start(2);
  brokers_.SetControllerAway(false);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->leader == BrokerId(2); }));
  brokers_.Start(1);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.Replica(1) != nullptr && brokers_.Log(1) == written_; }));
  EXPECT_TRUE(SetAside(1).empty());
}

TEST_F(TruncatedRecordsTest, B28TheRecordsAfterACorruptBatchAreSetAside) {
  brokers_.disk(1).FlipBit(kFirstSegment, 1500, 0);
  std::string out;
  ASSERT_TRUE(absl::IsDataLoss(brokers_.Replica(1)->log()->Read(1, 2, 4000, true, &out).status()));
  brokers_.Run(absl::Seconds(5));
  ASSERT_TRUE(AllInSync());
  EXPECT_EQ(brokers_.Log(1), written_);
  EXPECT_EQ(Adopt(1), WrittenFrom(2));
}

TEST_F(TruncatedRecordsTest, B28ACorruptHeaderBeforeTheDivergenceIsRepairedLikeOtherDamage) {
  Write(2);
  brokers_.at(2).syncs.Hold();
  brokers_.SetControllerAway(true);
  brokers_.Send("not committed");
  brokers_.Run(absl::Milliseconds(10));
  ASSERT_TRUE(brokers_.Replica(1)->log()->CloseCleanly().ok());
  brokers_.Crash(1);
  brokers_.Crash(2);
  ASSERT_TRUE(log::ReplayWriteAheadLog(&brokers_.disk(1), "/data").ok());  // or the start would repair the batch
  brokers_.disk(1).FlipBit("/data/t-0/00000000000000000009.log", 7, 0);
  brokers_.Start(2);
  brokers_.SetControllerAway(false);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->leader == BrokerId(2); }));
  brokers_.Start(1);
  brokers_.Run(absl::Seconds(10));
  ASSERT_TRUE(AllInSync());
  EXPECT_EQ(brokers_.Log(1), written_);
  EXPECT_EQ(Adopt(1), (Records{{10, written_[10]}, {11, "not committed"}}));
}

TEST_F(TruncatedRecordsTest, B28ARewindKeepsWhatFollowsACorruptHeader) {
  brokers_.disk(1).FlipBit(kFirstSegment, 7, 0);
  Partition* const replica = brokers_.Replica(1);
  const cluster::LinkedPartition permit{.rewind_epoch = replica->log()->last_epoch(), .rewind_offset = 2};
  ASSERT_TRUE(brokers_.RunUntil([&] { return replica->rewind().Apply(permit, replica->epoch() + 1); }));
  ASSERT_EQ(replica->log()->end_offset(), 2);
  EXPECT_EQ(replica->log()->damage(), (std::vector<log::OffsetRange>{{0, 1}}));
  EXPECT_EQ(Adopt(1), WrittenFrom(2));
}

TEST_F(TruncatedRecordsTest, B27ABriefReadErrorChangesNothing) {
  const cluster::PartitionState before = *brokers_.State();
  brokers_.disk(1).FailRead();
  MeetReadError(1);
  brokers_.Run(absl::Seconds(10));
  EXPECT_EQ(brokers_.State(), before);
  EXPECT_EQ(brokers_.Log(1), written_);
}

TEST_F(TruncatedRecordsTest, B27ABadSectorIsRepairedFromTheLeader) {
  brokers_.disk(1).BreakSector(kFirstSegment, 0);
  MeetReadError(1);
  brokers_.Run(absl::Seconds(10));
  ASSERT_TRUE(AllInSync());
  EXPECT_EQ(brokers_.State()->leader, BrokerId(2));
  EXPECT_EQ(brokers_.Log(1), written_);
  EXPECT_EQ(Adopt(1), WrittenFrom(3));
}

TEST_F(TruncatedRecordsTest, B27AVerificationReportsABadSectorUntilItIsRepaired) {
  const auto unrepaired = [this](bool start) {
    const handlers::DataParts parts{.image = &brokers_.at(2).image, .replicas = brokers_.at(2).replicas.get()};
    std::string text;
    for (const auto& replica : handlers::VerifyReplicas(parts, {.topic = "t", .start = start}).damaged) {
      for (const auto& range : replica.ranges)
        text += std::to_string(range.from_offset) + "-" + std::to_string(range.to_offset);
    }
    return text;
  };
  brokers_.disk(2).BreakSector(kFirstSegment, 0);
  EXPECT_EQ(unrepaired(/*start=*/true), "");
  brokers_.Run(absl::Seconds(2));
  EXPECT_EQ(unrepaired(/*start=*/false), "0-3");
  brokers_.Run(absl::Seconds(15));
  EXPECT_EQ(unrepaired(/*start=*/false), "");
  EXPECT_EQ(brokers_.Log(2), written_);
}

TEST_F(TruncatedRecordsTest, B27ALeaderThatCannotHandOverReportsItsBadSector) {
  const auto reported = [this] { return brokers_.at(1).info.disks.gaps; };
  brokers_.Crash(2);
  ASSERT_TRUE(brokers_.RunUntil([&] { return brokers_.State()->isr.size() == 1; }));
  brokers_.disk(1).BreakSector(kFirstSegment, 0);
  MeetReadError(1);
  brokers_.Run(absl::Seconds(10));
  EXPECT_EQ(reported(), (cluster::DiskReport::Gaps{1, {"t", 0}, 0, 3, {}, /*read_error=*/true}));
  brokers_.Start(2);
  brokers_.Run(absl::Seconds(20));
  EXPECT_EQ(reported().replicas, 0);
}

TEST_F(TruncatedRecordsTest, B27ALongReadErrorOnAllReplicasTruncatesNone) {
  const std::string bytes = brokers_.disk(1).Contents(kFirstSegment);
  for (const int32_t id : {1, 2}) brokers_.disk(id).BreakSector(kFirstSegment, 0);
  MeetReadError(1);
  brokers_.Run(absl::Seconds(30));
  for (const int32_t id : {2, 1}) {
    storage::FileSystem& disk = brokers_.disk(id);
    ASSERT_TRUE((*disk.Open(kFirstSegment, storage::OpenMode::kWrite))->WriteAt(0, bytes).ok());
  }
  ASSERT_TRUE(AllInSync());
  for (const int32_t id : {1, 2}) {
    EXPECT_EQ(brokers_.Log(id), written_);
    EXPECT_TRUE(SetAside(id).empty());
  }
}

}  // namespace
}  // namespace synod::broker::replication
