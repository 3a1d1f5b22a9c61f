// Appending, reading and the two ends of a log.
#include "broker/log/partition_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/log/log_files.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(PartitionLog, Section11LeaderStampsOffsetsAndEpochAndKeepsTheRest) {
  LogHarness h;
  h.Open();
  const std::string batch = MakeBatch(3);
  EXPECT_EQ(h.Append(batch, 5).base_offset, 0);
  const Appended second = h.Append(batch, 5);
  EXPECT_EQ(second.base_offset, 3);
  EXPECT_EQ(second.last_offset, 5);
  EXPECT_EQ(second.append_time_ms, -1);
  EXPECT_EQ(h.log->end_offset(), 6);
  EXPECT_EQ(h.Read(0), Stamped(batch, 0, 5) + Stamped(batch, 3, 5));
}

TEST(PartitionLog, Section13ReadsGiveWholeBatchesFromTheOneThatHoldsTheOffset) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 5; ++i) h.Append(MakeBatch(10));
  EXPECT_THAT(h.Ranges(14), ElementsAre("10-19", "20-29", "30-39", "40-49"));
  EXPECT_THAT(h.Ranges(14, 30), ElementsAre("10-19", "20-29"));
  EXPECT_THAT(h.Ranges(14, 29), ElementsAre("10-19"));  // the next would reach the limit
  EXPECT_THAT(h.Ranges(50), IsEmpty());
  const size_t one = MakeBatch(10).size();
  EXPECT_THAT(h.Ranges(0, INT64_MAX, 2 * one + 5), ElementsAre("0-9", "10-19"));
  EXPECT_THAT(h.Ranges(0, INT64_MAX, 10), ElementsAre("0-9"));  // one at least, however large
  std::string out;
  EXPECT_EQ(*h.log->Read(0, INT64_MAX, one - 1, false, &out), 0u);
  EXPECT_EQ(h.log->Read(51, INT64_MAX, 100, true, &out).status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(out, "");
}

TEST(PartitionLog, Section21SegmentsRollBySizeAndReadsCrossThem) {
  LogHarness h;
  h.settings.segment_bytes = 4000;
  h.Open();
  for (int i = 0; i < 100; ++i) h.Append(MakeBatch(2, std::string(300, 'x')));
  EXPECT_GT(h.disk.Files("/logs/t-0/0").size(), 20u);
  for (const std::string& file : h.disk.Files("/logs/t-0/0")) EXPECT_LE(h.disk.Contents(file).size(), 4000u) << file;
  EXPECT_EQ(h.Ranges(0).size(), 100u);
  for (int64_t offset = 0; offset < 200; ++offset) {
    ASSERT_EQ(h.Ranges(offset, INT64_MAX, 1)[0], absl::StrCat(offset / 2 * 2, "-", offset / 2 * 2 + 1)) << offset;
  }
}

TEST(PartitionLog, Section21SegmentsRollByAge) {
  LogHarness h;
  h.settings.segment_ms = 1000;
  h.Open();
  h.Append(MakeBatch(1));
  h.now += 999;
  h.Append(MakeBatch(1));
  h.now += 1;
  h.Append(MakeBatch(1));
  EXPECT_THAT(h.disk.Files("/logs/t-0/0"),
              ElementsAre("/logs/t-0/00000000000000000000.index", "/logs/t-0/00000000000000000000.log",
                          "/logs/t-0/00000000000000000002.log"));
}

TEST(PartitionLog, IndexOfALargeSegmentStaysSmallAndFindsEveryBatch) {
  LogHarness h;
  h.settings.index_interval_bytes = 1;
  h.Open();
  for (int i = 0; i < 5000; ++i) h.Append(MakeBatch(3));
  for (int64_t offset = 14999; offset > 0; offset -= 7) {
    ASSERT_EQ(h.Ranges(offset, INT64_MAX, 1)[0], absl::StrCat(offset / 3 * 3, "-", offset / 3 * 3 + 2));
  }
}

TEST(PartitionLog, FollowerKeepsTheLeadersBytes) {
  LogHarness leader;
  leader.settings.segment_bytes = 2000;
  leader.Open();
  for (int i = 0; i < 30; ++i) leader.Append(MakeBatch(3, std::string(100, 'y')), 1 + i / 10);
  LogHarness follower;
  follower.settings.segment_bytes = 3000;
  follower.Open();
  ASSERT_TRUE(follower.log->AppendAsFollower(leader.Read(0), kNow).ok());
  EXPECT_EQ(follower.log->end_offset(), 90);
  EXPECT_EQ(follower.Read(0), leader.Read(0));
  EXPECT_EQ(follower.log->last_epoch(), LeaderEpoch(3));
  EXPECT_EQ(follower.log->EndOfEpoch(LeaderEpoch(1)).end_offset, 30);
}

TEST(PartitionLog, FollowerTakesAllOrNothing) {
  LogHarness h;
  h.Open();
  const std::string good = Stamped(MakeBatch(2), 0, 3);
  std::string damaged = Stamped(MakeBatch(2), 2, 3);
  damaged.back() ^= 1;
  for (const std::string& bad :
       {good + damaged, good + good, good + good.substr(0, 30), good + Stamped(MakeBatch(2), 2, 2)}) {
    EXPECT_EQ(h.log->AppendAsFollower(bad, kNow).code(), absl::StatusCode::kInvalidArgument);
    EXPECT_EQ(h.log->end_offset(), 0);
  }
  EXPECT_TRUE(h.log->AppendAsFollower(good + Stamped(MakeBatch(2), 7, 3), kNow).ok());  // compaction had left a gap
  EXPECT_THAT(h.Ranges(3), ElementsAre("7-8"));
}

TEST(PartitionLog, Section15LogMayBeginInsideABatch) {
  LogHarness h;
  h.Open();
  ASSERT_TRUE(h.log->StartAnewAt(50).ok());
  EXPECT_EQ(h.log->start_offset(), 50);
  ASSERT_TRUE(h.log->AppendAsFollower(Stamped(MakeBatch(10), 45, 1) + Stamped(MakeBatch(10), 55, 1), kNow).ok());
  EXPECT_EQ(h.log->start_offset(), 50);
  EXPECT_EQ(h.log->end_offset(), 65);
  EXPECT_THAT(h.Ranges(50), ElementsAre("45-54", "55-64"));
  h.Sync();
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->start_offset(), 50);
  EXPECT_THAT(h.Ranges(50), ElementsAre("45-54", "55-64"));
}

TEST(PartitionLog, TruncationTakesWholeBatchesAndIsDurable) {
  LogHarness h;
  h.settings.segment_bytes = 1000;
  h.Open();
  for (int i = 0; i < 40; ++i) h.Append(MakeBatch(10, "vvvvvv"), 1 + i / 4);
  h.Sync();
  const std::string before = h.Read(0, 210);
  ASSERT_TRUE(h.log->TruncateTo(215).ok());
  EXPECT_EQ(h.log->end_offset(), 210);
  EXPECT_EQ(h.log->synced_offset(), 210);
  EXPECT_EQ(h.log->last_epoch(), LeaderEpoch(6));
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 210);
  EXPECT_EQ(h.Read(0), before);
  EXPECT_EQ(h.Append(MakeBatch(1), 20).base_offset, 210);
  EXPECT_EQ(h.Ranges(0).size(), 22u);
  EXPECT_EQ(h.log->EndOfEpoch(LeaderEpoch(6)).end_offset, 210);
}

TEST(PartitionLog, TruncationBehindAllThatIsRememberedOfAProducerFindsWhatItSentBefore) {
  LogHarness h;
  h.settings.segment_bytes = 400;  // a few batches
  h.Open();
  for (int32_t i = 0; i < 20; ++i) h.Append(MakeBatch(1, "v", kNow, From(7, 0, i)));
  for (int32_t i = 0; i < 9; ++i) h.Append(MakeBatch(1, "v", kNow, From(8, 0, i)));
  ASSERT_TRUE(h.log->TruncateTo(9).ok());
  for (const bool again : {false, true}) {
    if (again) h.Open();
    EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(7, 0, 10))).error, ErrorCode::kOutOfOrderSequenceNumber);
    EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(7, 0, 4))).base_offset, 4) << "one of the last five";
    EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(8, 0, 4))).error, ErrorCode::kNone) << "nothing of it is left";
    ASSERT_TRUE(h.log->TruncateTo(9).ok());
  }
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(7, 0, 9))).base_offset, 9);
}

TEST(PartitionLog, TruncationSearchesFurtherBackUntilItHasAProducersLastFiveBatches) {
  LogHarness h;
  h.Open();
  for (int32_t i = 0; i < 5; ++i) h.Append(MakeBatch(1, "v", kNow, From(7, 0, i)));
  for (int i = 0; i < 3; ++i) h.Append(MakeBatch(1, std::string(600'000, 'v')));
  for (int32_t i = 5; i < 11; ++i) h.Append(MakeBatch(1, "v", kNow, From(7, 0, i)));
  ASSERT_TRUE(h.log->TruncateTo(9).ok());
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(7, 0, 1))).base_offset, 1);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(7, 0, 6))).base_offset, 9);
}

TEST(PartitionLog, TruncationToTheStartLeavesAnEmptyLog) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 4; ++i) h.Append(MakeBatch(10));
  h.Sync();
  ASSERT_TRUE(h.log->RaiseStart(15).ok());
  ASSERT_TRUE(h.log->TruncateTo(0).ok());
  EXPECT_EQ(h.log->start_offset(), 15);
  EXPECT_EQ(h.log->end_offset(), 15);
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 15);
  EXPECT_EQ(h.log->damaged_from(), -1);
  EXPECT_EQ(h.Append(MakeBatch(1)).base_offset, 15);
}

TEST(PartitionLog, B5DirectoryBelongsToOneTopicId) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(1));
  h.log.reset();
  EXPECT_EQ(PartitionLog::Open(&h.disk, h.path, TestTopicId(2), h.settings, false, kNow).status().code(),
            absl::StatusCode::kFailedPrecondition);
  ASSERT_TRUE(RemoveTree(&h.disk, h.path).ok());
  EXPECT_TRUE(PartitionLog::Open(&h.disk, h.path, TestTopicId(2), h.settings, false, kNow).ok());
}

TEST(PartitionLog, B5AFlippedBitInTheMetadataMakesItNobodyElses) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(2));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.log.reset();
  h.disk.FlipBit(h.path + "/partition.metadata", 30, 0);
  h.Open(/*clean=*/true);
  EXPECT_EQ(h.log->end_offset(), 2);
  h.disk.Remove(h.path + "/checkpoint").IgnoreError();  // it was needed once
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 2);
}

TEST(PartitionLog, DeletedLogLeavesItsNameAtOnce) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(1));
  ASSERT_TRUE(h.log->Delete().ok());
  h.log.reset();
  EXPECT_THAT(h.disk.Files("/logs"), IsEmpty());
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 0);
}

TEST(PartitionLog, Section21RetentionBySizeAndTimeBelowTheHighWatermark) {
  LogHarness h;
  h.settings.segment_bytes = 1000;
  h.settings.retention_ms = 10000;
  h.Open();
  for (int i = 0; i < 40; ++i) {
    h.Append(MakeBatch(10, "vvvvvv", h.now));
    h.now += 1000;
  }
  const int64_t size = h.log->size_bytes();
  ASSERT_TRUE(h.log->Retain(100, h.now).ok());
  EXPECT_GT(h.log->start_offset(), 0);
  EXPECT_LE(h.log->start_offset(), 100);
  ASSERT_TRUE(h.log->Retain(400, h.now).ok());
  EXPECT_GT(h.log->start_offset(), 250);
  EXPECT_LE(h.log->start_offset(), 300);
  h.settings.retention_ms = -1;
  h.settings.retention_bytes = 1500;
  h.log->SetSettings(h.settings);
  ASSERT_TRUE(h.log->Retain(400, h.now).ok());
  EXPECT_GE(h.log->size_bytes(), 1500);
  EXPECT_LT(h.log->size_bytes(), 2500);
  EXPECT_LT(h.log->size_bytes(), size);
  const int64_t start = h.log->start_offset();
  h.Sync();
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->start_offset(), start);
  EXPECT_EQ(h.log->end_offset(), 400);
  EXPECT_EQ(h.log->damaged_from(), -1);
}

TEST(PartitionLog, Section21AgeTakesEvenTheLastSegmentAndOffsetsGoOn) {
  LogHarness h;
  h.settings.retention_ms = 1000;
  h.Open();
  h.Append(MakeBatch(5));
  h.Sync();
  ASSERT_TRUE(h.log->Retain(5, h.now + 2000).ok());
  EXPECT_EQ(h.log->start_offset(), 5);
  EXPECT_EQ(h.log->size_bytes(), 0);
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->start_offset(), 5);
  EXPECT_EQ(h.log->end_offset(), 5);
  EXPECT_EQ(h.log->damaged_from(), -1);
  EXPECT_EQ(h.Append(MakeBatch(1)).base_offset, 5);
}

TEST(PartitionLog, Section14RecordsAreFoundByTime) {
  LogHarness h;
  h.settings.segment_bytes = 3000;
  h.settings.index_interval_bytes = 200;
  h.Open();
  for (int i = 0; i < 100; ++i) h.Append(MakeBatch(10, "v", kNow + i * 100));
  for (int i = 0; i < 1000; i += 37) {
    const int64_t time = kNow + i / 10 * 100 + i % 10;
    absl::StatusOr<TimeMatch> match = h.log->FindTime(time, 1000);
    ASSERT_TRUE(match.ok()) << match.status();
    EXPECT_EQ(match->offset, i);
    EXPECT_EQ(match->timestamp_ms, time);
  }
  EXPECT_EQ(h.log->FindTime(kNow + 500, 50)->offset, -1);  // not below the limit
  EXPECT_EQ(h.log->FindTime(kNow + 100000, 1000)->offset, -1);
  EXPECT_EQ(h.log->FindLargestTime(1000)->offset, 999);
  EXPECT_EQ(h.log->FindLargestTime(500)->offset, 499);
  ASSERT_TRUE(h.log->RaiseStart(55).ok());
  EXPECT_EQ(h.log->FindTime(0, 1000)->offset, 55);
}

TEST(PartitionLog, AnyTimestampIsKept) {
  LogHarness h;
  h.settings.segment_bytes = 400;
  h.settings.index_interval_bytes = 50;
  h.Open();
  for (int i = 0; i < 9; ++i) h.Append(MakeBatch(1, "v", i % 2 == 0 ? INT64_MAX : INT64_MIN + 1));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Open(/*clean=*/true);
  EXPECT_EQ(h.log->FindTime(INT64_MAX, INT64_MAX)->offset, 0);
  EXPECT_EQ(h.log->FindTime(INT64_MAX, INT64_MAX)->timestamp_ms, INT64_MAX);
}

TEST(PartitionLog, ReadableBytesIsRightNearTheEnd) {
  LogHarness h;
  h.settings.segment_bytes = 3000;
  h.Open();
  for (int i = 0; i < 100; ++i) h.Append(MakeBatch(10));
  const size_t one = MakeBatch(10).size();
  EXPECT_EQ(h.log->ReadableBytes(1000, 1000), 0u);
  EXPECT_EQ(h.log->ReadableBytes(990, 1000), one);
  EXPECT_EQ(h.log->ReadableBytes(980, 990), one);
  EXPECT_NEAR(static_cast<double>(h.log->ReadableBytes(0, 1000)), 100.0 * one, one);
}

}  // namespace
}  // namespace synod::broker::log
