// B44: a record survives while any replica has it.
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

TEST_F(ReplicaRepairTest, AReadFindsDamageInTheActiveSegmentOnceItsRecordsAreAMinuteOld) {
  Write();
  const int64_t last = records_.rbegin()->first;
  cluster_.Run(absl::Minutes(1));
  Flip(cluster_.State()->leader.value(), last);
  std::string out;
  EXPECT_TRUE(absl::IsDataLoss(Leader().log()->Read(last, last + 1, 4000, true, &out).status()));
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ALeaderFetchesOneBatchAndKeepsLeading) {
  ASSERT_EQ(BatchBytes(), batch_bytes_);
  const cluster::PartitionState before = *cluster_.State();
  for (const int64_t offset : {4, 14}) {
    Flip(1, offset);
    Meet(1, offset);
  }
  ExpectRepaired();
  EXPECT_EQ(cluster_.State(), before);
  EXPECT_LT(cluster_.repair_bytes, 3 * batch_bytes_);
}

TEST_F(ReplicaRepairTest, AnyByteOfAHeaderIsRepaired) {
  for (size_t byte = 0; byte < kBatchHeaderBytes; ++byte) {
    SCOPED_TRACE(byte);
    const int64_t offset = 3 + static_cast<int64_t>(byte % 3);
    Flip(2, offset, byte);
    Meet(2, offset);
    cluster_.Run(absl::Seconds(1));
    ASSERT_EQ(cluster_.disk(2).Contents(SegmentOf(3)), cluster_.disk(1).Contents(SegmentOf(3)));
  }
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ALowerBaseOffsetJustAfterACorruptBatchLeavesNoHole) {
  const std::string value(300, 'x');
  const int64_t now = cluster_.clock.WallMillis();
  const std::string three = BatchBuilder().Add("k", value, now).Add("k", value, now).Add("k", value, now).Build();
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Leader().Append(OwnedBytes(three).Keep()).error, ErrorCode::kNone);
  cluster_.Run(2 * cluster_.options.high_watermark_checkpoint_interval);
  const std::string intact = cluster_.disk(2).Contents(SegmentOf(15));
  ASSERT_EQ(intact.size(), 3 * three.size());
  Flip(2, 15);
  cluster_.disk(2).FlipBit(SegmentOf(15), three.size() + 7, 1);  // 18 becomes 16
  Meet(2, 15);
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(cluster_.Replica(2)->log()->damaged_from(), -1);
  EXPECT_TRUE(cluster_.disk(2).Contents(SegmentOf(15)) == intact);
}

TEST_F(ReplicaRepairTest, ALowerBaseOffsetSoonAfterACorruptLengthReplacesNoIntactBatch) {
  for (int i = 0; i < 3; ++i) {
    const std::string value(500, static_cast<char>('a' + i));
    ASSERT_EQ(Leader().Append(BatchBuilder().Add("k", value, 1).Build()).base_offset, 15 + i);
  }
  cluster_.Run(2 * cluster_.options.high_watermark_checkpoint_interval);
  const std::string intact = cluster_.disk(2).Contents(SegmentOf(15));
  Flip(2, 15, /*byte=*/10);
  cluster_.disk(2).FlipBit(SegmentOf(15), intact.size() / 3 * 2 + 7, 0);  // 17 becomes 16
  Meet(2, 15);
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(cluster_.Replica(2)->log()->damaged_from(), -1);
  EXPECT_TRUE(cluster_.disk(2).Contents(SegmentOf(15)) == intact);
}

TEST_F(ReplicaRepairTest, ItIsHeldBackWithTheComparisonOfLogs) {
  EXPECT_TRUE(cluster::SupportedFeatures().contains(cluster::kRepairFeature));
  EXPECT_FALSE(
      cluster::SupportedFeatures({std::string(cluster::kLogComparisonFeature)}).contains(cluster::kRepairFeature));
}

TEST_F(ReplicaRepairTest, AllThreeLoseOtherRecordsAndFiles) {
  for (int32_t id = 1; id <= 3; ++id) Stop(id);
  Remove(1, 0);
  Remove(1, 6);
  Remove(1, 9);
  Flip(2, 1);
  Remove(2, 3);
  Flip(2, 7);
  cluster_.disk(3).Put(SegmentOf(9), cluster_.disk(3).Contents(SegmentOf(9)).substr(0, 1500));
  Flip(3, 0);
  Flip(3, 8);
  for (int32_t id = 1; id <= 3; ++id) cluster_.Start(id);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, NobodyTruncatesWhileTheOnlyCopyIsAway) {
  Stop(3);
  for (const int32_t id : {1, 2}) Flip(id, 4);
  for (const int32_t id : {1, 2}) Meet(id, 4);
  cluster_.Run(absl::Seconds(20));
  for (const int32_t id : {1, 2}) EXPECT_EQ(cluster_.Replica(id)->log()->end_offset(), kRecords);
  cluster_.Start(3);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ThePowerCanFailAtEverySyncOfARepair) {
  cluster_.on_fatal = [](const absl::Status&) {};
  cluster_.checks_invariants = false;
  Stop(2);
  for (const int64_t offset : {0, 6, 9}) Remove(2, offset);
  uint64_t syncs = 0;
  for (bool done = false; !done; ++syncs) {
    ASSERT_LT(syncs, 200u);
    cluster_.Start(2);
    cluster_.disk(2).StopAfterSyncs(syncs);
    cluster_.Run(absl::Seconds(1));
    done = !cluster_.disk(2).stopped();
    cluster_.Crash(2, sim::CrashKind::kAny);
  }
  EXPECT_GT(syncs, 3u);
  cluster_.Start(2);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ALostFirstSegmentIsRepairedFromTheStartOn) {
  ASSERT_EQ(cluster_.Replica(1)->start().DeleteBelow(2), ErrorCode::kNone);
  cluster_.Run(absl::Seconds(1));
  records_.erase(records_.begin(), records_.find(2));
  Stop(2);
  Remove(2, 0);
  cluster_.Start(2);
  ExpectRepaired();
  Stop(2);
  cluster_.Start(2);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, SeveralLostSegmentsComeBackWithinTheSegmentSize) {
  Stop(2);
  for (const int64_t offset : {0, 3, 6}) Remove(2, offset);
  cluster_.Start(2);
  ExpectRepaired();
  ASSERT_EQ(cluster_.disk(2).Contents(SegmentOf(0)).size(), 3 * batch_bytes_);
  EXPECT_EQ(cluster_.disk(2).Contents(SegmentOf(6)).size(), 3 * batch_bytes_);
}

TEST_F(ReplicaRepairTest, AFollowerThatRejectsABatchMakesTheLeaderCheckItsActiveSegment) {
  Stop(3);
  Write();
  Flip(1, kRecords);
  cluster_.Start(3);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ADamagedTailThatTheLeaderHasReplacedIsTruncated) {
  for (const int32_t id : {2, 3}) cluster_.Crash(id);
  cluster_.SetControllerAway(true);
  cluster_.Send(std::string(1000, 'y'), /*acks=*/1, /*broker=*/1);
  cluster_.Run(absl::Milliseconds(20));
  Stop(1);
  cluster_.SetControllerAway(false);
  for (const int32_t id : {2, 3}) cluster_.Start(id);
  cluster_.Run(absl::Seconds(20));
  Write();
  Flip(1, kRecords, 70);
  cluster_.Start(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1) != nullptr; }));
  Meet(1, kRecords);
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(cluster_.Log(1), records_);
}

TEST_F(ReplicaRepairTest, ALostLastSegmentKeepsItsOffsetsAndIsRepaired) {
  for (int32_t id = 1; id <= 3; ++id) Stop(id);
  Remove(1, 12);
  Flip(2, 12);
  cluster_.disk(3).Put(SegmentOf(12), cluster_.disk(3).Contents(SegmentOf(12)).substr(0, batch_bytes_ + 100));
  for (int32_t id = 1; id <= 3; ++id) cluster_.Start(id);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, BitsThatFlipAfterTheCheckpointCostNoLaterRecord) {
  for (int i = 0; i < 3; ++i) Write();
  for (int32_t id = 1; id <= 3; ++id) cluster_.Crash(id, sim::CrashKind::kKeepAll);
  for (int32_t id = 1; id <= 3; ++id) Flip(id, kRecords + id - 1);
  for (int32_t id = 1; id <= 3; ++id) cluster_.Start(id);
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, ACorruptLastEpochIsFoundBesideOtherDamage) {
  for (int i = 0; i < 2; ++i) Write();
  cluster_.Crash(3, sim::CrashKind::kKeepAll);
  ASSERT_TRUE(log::ReplayWriteAheadLog(&cluster_.disk(3), "/data").ok());
  Flip(3, 16, /*byte=*/14);
  Remove(3, 3);
  cluster_.Start(3);
  ExpectRepaired();
}

// A log with gaps cannot tell a corrupt base offset from one that follows compaction.
TEST_F(ReplicaRepairTest, ANewFileForASegmentDoesNotMarkTheLogAsHavingGaps) {
  log::PartitionLog& log = *cluster_.Replica(3)->log();
  cluster_.disk(3).BreakSector(SegmentOf(4), 1500);
  std::string out;
  ASSERT_FALSE(log.Read(4, 5, 4000, true, &out).ok());
  ASSERT_TRUE(log.unreadable_segment().has_value());
  cluster_.Replica(3)->CheckInSync();
  cluster_.Run(absl::Seconds(60));
  ASSERT_GT(cluster_.repair_bytes, 0u);
  ExpectRepaired();
  EXPECT_FALSE(cluster_.Replica(3)->log()->PlanCheck({.offset = 4})->gaps);
}

// ---- B46 ----

TEST_F(ReplicaRepairTest, ARecreatedTopicInheritsNoVerification) {
  cluster_.options.scrub_max_rate = 1;
  Restart(1);
  cluster_.Run(absl::Seconds(5));
  ScrubberOf(1).Request({"t", 0});
  cluster_.Run(absl::Seconds(1));
  ASSERT_TRUE(ScrubberOf(1).RemainingBytes({"t", 0}).has_value());
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Seconds(1));
  cluster_.CreateTopic("t", {1, 2, 3});
  cluster_.Run(absl::Seconds(1));
  Write();
  EXPECT_EQ(ScrubberOf(1).RemainingBytes({"t", 0}), std::nullopt);
  ScrubberOf(1).Request({"t", 0});
  EXPECT_EQ(ScrubberOf(1).RemainingBytes({"t", 0}), cluster_.Replica(1)->log()->size_bytes());
}

TEST_F(ReplicaRepairTest, TheScrubberFindsWhatNobodyReads) {
  cluster_.options.scrub_interval = absl::Minutes(10);
  Restart(3);
  cluster_.Run(absl::Minutes(2));
  ASSERT_TRUE(ScrubberOf(3).has_full_pass());
  EXPECT_EQ(ScrubberOf(3).verified_bytes(), kRecords * batch_bytes_);
  Flip(3, 1);
  Flip(3, 14, /*byte=*/7);
  Remove(3, 6);
  cluster_.Run(absl::Minutes(10));
  for (const int64_t offset : {0, 6, 12})
    EXPECT_EQ(cluster_.disk(3).Contents(SegmentOf(offset)), cluster_.disk(1).Contents(SegmentOf(offset))) << offset;
  ExpectRepaired();
}

TEST_F(ReplicaRepairTest, TheScrubberKeepsToItsRateAndResumesAfterARestart) {
  cluster_.options.scrub_interval = absl::Minutes(10);
  cluster_.options.scrub_max_rate = static_cast<int64_t>(batch_bytes_);
  Restart(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return ScrubberOf(3).verified_bytes() > 0; }, absl::Minutes(2)));
  cluster_.Run(absl::Seconds(7));
  EXPECT_EQ(ScrubberOf(3).verified_bytes(), 9 * batch_bytes_);
  Restart(3);
  cluster_.Run(absl::Minutes(2));
  EXPECT_TRUE(ScrubberOf(3).has_full_pass());
  EXPECT_EQ(ScrubberOf(3).verified_bytes(), 6 * batch_bytes_);
  Restart(3);
  cluster_.Run(absl::Minutes(2));
  EXPECT_EQ(ScrubberOf(3).verified_bytes(), 0u);
  EXPECT_GT(ScrubberOf(3).Age(), absl::Minutes(2));
}

}  // namespace
}  // namespace synod::broker::replication
