// B45: a record that no replica has costs only itself.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/model/record_batch.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/replica_start.h"
#include "tests/unit/broker/replication/replica_repair_fixture.h"

namespace synod::broker::replication {
namespace {

TEST_F(ReplicaRepairTest, AReplicaThatHasCopiedAGapRecognizesARetryOfItsBatch) {
  const std::string batch = BatchBuilder({.producer_id = 7, .producer_epoch = 0, .base_sequence = 0})
                                .Add("k", std::string(1000, 'x'), cluster_.clock.WallMillis())
                                .Build();
  ASSERT_EQ(Leader().Append(std::string(batch)).base_offset, 15);
  Write();
  for (const int32_t id : {2, 3}) Stop(id);
  Flip(1, 15);
  Meet(1, 15);
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(2), "/data/t-0").ok());
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(15));
  Restart(1);
  cluster_.Run(absl::Seconds(15));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(2));
  EXPECT_EQ(Leader().Append(std::string(batch)).error, ErrorCode::kKafkaStorageError);
  cluster_.Start(3);
  cluster_.Run(absl::Seconds(15));
  EXPECT_EQ(Leader().Append(std::string(batch)).base_offset, 15);
}

TEST_F(ReplicaRepairTest, ARecordThatNoReplicaHasCostsOnlyItself) {
  for (int32_t id = 1; id <= 3; ++id) Stop(id);
  for (const int32_t id : {1, 2}) Flip(id, 4);
  Flip(1, 5);
  Flip(2, 10);
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(3), "/data/t-0").ok());
  for (int32_t id = 1; id <= 3; ++id) cluster_.Start(id);
  cluster_.Run(absl::Seconds(10));
  for (int32_t id = 1; id <= 3; ++id) ScrubberOf(id).Request({"t", 0});
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(cluster_.State()->isr.size(), 3u);
  Write();
  for (int32_t id = 1; id <= 3; ++id)
    EXPECT_EQ(cluster_.Replica(id)->log()->damage(), (std::vector<log::OffsetRange>{{4, 5}})) << "broker " << id;
  EXPECT_EQ(Losses(), 1u);
  Restart(cluster_.State()->leader.value());
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(Losses(), 1u);
  AcceptGaps();
  records_.erase(4);
  for (int32_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(cluster_.Replica(id)->log()->damaged_from(), -1) << "broker " << id;
    EXPECT_EQ(cluster_.Log(id), records_) << "broker " << id;
  }
}

TEST_F(ReplicaRepairTest, AGapThatAnAbsentReplicaFillsIsNoLoss) {
  for (const int32_t id : {2, 3}) Stop(id);
  Remove(1, 3);
  ScrubberOf(1).Request({"t", 0});
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(2), "/data/t-0").ok());
  cluster_.Run(absl::Seconds(10));
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(10));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(1));
  ASSERT_EQ(cluster_.State()->isr.size(), 2u);
  Write();
  const std::vector<Gap> gaps = Leader().damage().repair().Gaps();
  ASSERT_EQ(gaps.size(), 1u);
  EXPECT_EQ(gaps[0].range, (log::OffsetRange{3, 6}));
  EXPECT_EQ(gaps[0].unheard, std::vector{BrokerId(3)});
  cluster_.Start(3);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, AGapKeepsTheMarkerOfATransactionThatARepairBroughtBack) {
  const auto begin = [this](int32_t sequence) {
    BatchBuilder batch(
        {.attributes = BatchHeader::kTransactional, .producer_id = 7, .producer_epoch = 0, .base_sequence = sequence});
    return Leader().Append(batch.Add("k", std::string(1000, 'x'), cluster_.clock.WallMillis()).Build()).base_offset;
  };
  ASSERT_EQ(begin(0), 15);
  for (int i = 0; i < 4; ++i) Write();
  ASSERT_EQ(Leader().AppendMarker({7, 0, /*commit=*/true, 1}).base_offset, 20);
  for (int i = 0; i < 4; ++i) Write();
  ASSERT_EQ(begin(1), 25);
  ASSERT_EQ(Leader().AppendMarker({7, 0, /*commit=*/false, 2}).base_offset, 26);
  cluster_.Run(2 * cluster_.options.high_watermark_checkpoint_interval);
  const auto replace_disk = [this](int32_t id) {
    if (cluster_.up(id)) Stop(id);
    ASSERT_TRUE(log::RemoveTree(&cluster_.disk(id), "/data/t-0").ok());
    cluster_.Start(id);
    cluster_.Run(absl::Seconds(15));
  };
  // Broker 2 begins the marker's segment while the transaction's batch is a placeholder.
  for (const int32_t id : {2, 3}) Stop(id);
  Flip(1, 15);
  Meet(1, 15);
  replace_disk(2);
  ASSERT_EQ(cluster_.Replica(2)->log()->damaged_from(), 15);
  cluster_.Start(3);
  cluster_.Run(absl::Seconds(15));
  Restart(1);
  cluster_.Run(absl::Seconds(15));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(2));

  for (const int32_t id : {1, 3}) Remove(id, 18);
  ASSERT_TRUE(cluster_.disk(2).Remove("/data/t-0/00000000000000000019.log").ok());
  for (int32_t id = 1; id <= 3; ++id) ScrubberOf(id).Request({"t", 0});
  cluster_.Run(absl::Seconds(15));
  ASSERT_TRUE(Leader().damage().repair().GapAt(20).has_value());
  AcceptGaps();
  replace_disk(3);
  EXPECT_EQ(cluster_.Replica(3)->log()->AbortedTransactions(0, 27),
            (std::vector<log::AbortedTransaction>{{7, 25, 26}}));
}

TEST_F(ReplicaRepairTest, TheStartOffsetPassesAGap) {
  for (int32_t id = 1; id <= 3; ++id) Flip(id, 4);
  for (int32_t id = 1; id <= 3; ++id) Meet(id, 4);
  cluster_.Run(absl::Seconds(10));
  ASSERT_EQ(Leader().start().DeleteBelow(6), ErrorCode::kNone);
  cluster_.Run(absl::Minutes(1));
  for (int32_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster_.Replica(id)->log()->damaged_from(), -1) << "broker " << id;
}

// As during a rolling upgrade, when logs are compared but not yet repaired in place.
TEST_F(ReplicaRepairTest, NoLossIsListedWhileAnInSyncReplicaCannotReachTheCorruptLeader) {
  cluster_.SetFeatures({std::string(cluster::kLogComparisonFeature)});
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
  cluster_.SetControllerAway(true);
  for (const int32_t id : {1, 2}) cluster_.Crash(id);
  Flip(1, 4);
  cluster_.cannot_fetch = BrokerId(2);
  cluster_.SetControllerAway(false);
  for (const int32_t id : {1, 2}) cluster_.Start(id);
  cluster_.Run(absl::Milliseconds(500));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(1));
  Meet(1, 4);
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(3), "/data/t-0").ok());
  cluster_.Start(3);
  cluster_.Run(absl::Seconds(10));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(1));
  EXPECT_EQ(Losses(), 0u);
  cluster_.cannot_fetch = kNoBroker;
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(Losses(), 0u);
  for (int32_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster_.Log(id), records_) << "broker " << id;
}

// Broker 2 is in the ISR and down. Broker 3 is outside it, and has caught up as far as the gap.
class UncommittedGapTest : public ReplicaRepairTest {
 protected:
  void SetUp() override {
    ReplicaRepairTest::SetUp();
    cluster_.Crash(3);
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
    cluster_.Send(std::string(1000, 'y'));
    cluster_.Crash(2);
    ASSERT_TRUE(cluster_.RunUntil([&] { return Leader().own_offset() > kRecords; }));
    Flip(1, kRecords);
    Meet(1, kRecords);
    cluster_.Start(3);
    cluster_.Run(absl::Seconds(10));
  }
};

TEST_F(UncommittedGapTest, ItGoesAwayWhenTheInSyncReplicaReturns) {
  EXPECT_EQ(Leader().high_watermark(), kRecords);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(10));
  ASSERT_EQ(Leader().log()->damaged_from(), -1);
  Write();
  for (int32_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster_.Log(id), records_) << "broker " << id;
}

TEST_F(UncommittedGapTest, NobodyWaitsForAReplicaThatHasLostItsLog) {
  ASSERT_TRUE(log::RemoveTree(&cluster_.disk(2), "/data/t-0").ok());
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(10));
  Write();
  EXPECT_EQ(cluster_.State()->isr.size(), 3u);
}

TEST_F(UncommittedGapTest, AnOperatorCanEndTheWait) {
  AcceptGaps();
  Write();
  EXPECT_EQ(cluster_.State()->isr, (std::vector{BrokerId(1), BrokerId(3)}));
  EXPECT_EQ(cluster_.Log(3), records_);
}

}  // namespace
}  // namespace synod::broker::replication
