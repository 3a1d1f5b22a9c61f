// What a linked leader concludes from answers that a healthy Synod source never gives.
#include "broker/links/cursor/cursor.h"

#include <gtest/gtest.h>

#include <string>

#include "broker/cluster/links/link_rules.h"

namespace synod::broker::links {
namespace {

constexpr int64_t kCursorNow = 1'000'000;

std::string SourceBatch(int64_t offset, int records = 2, int32_t epoch = 5, const char* value = "v",
                        int16_t attributes = 0) {
  BatchBuilder batch({.base_offset = offset, .leader_epoch = epoch, .attributes = attributes});
  for (int i = 0; i < records; ++i) batch.Add("key", value, 1);
  return batch.Build();
}

// The local log ends with the offsets 8 and 9.
class CursorTest : public ::testing::Test {
 protected:
  void Begin(const cluster::LinkedPartition& stored) {
    cursor_ = Cursor(stored, BatchHeader::Decode(SourceBatch(8)), log_);
    ASSERT_EQ(cursor_.step(), Cursor::Step::kCheckEpoch);
    ASSERT_EQ(cursor_.OnEpochEnd(log_, 10).reason, "");
    ASSERT_EQ(cursor_.FetchOffset(log_), 9);
    cursor_.CheckInvariants(log_);
  }
  void SetUp() override { Begin({.current_ms = kCursorNow}); }
  // Returns the reason of the fault.
  std::string Take(const std::string& answer, int64_t source_end = 10'000) {
    std::string_view records = answer;
    const cluster::LinkFault fault = cursor_.OnRecords(log_, source_end, kCursorNow, kCursorNow, &records);
    taken_ = records;
    fault.reason.empty() ? cursor_.CheckInvariants(log_) : cursor_.CheckInvariants();
    return fault.reason;
  }

  LocalLog log_{0, 10, 10, LeaderEpoch(5), LeaderEpoch(1000)};
  Cursor cursor_{{}, std::nullopt, log_};
  std::string taken_;
};

TEST_F(CursorTest, TakesOnlyTheNewWholeBatches) {
  const std::string partial = SourceBatch(12);
  for (size_t bytes = 0; bytes < partial.size(); ++bytes) {
    EXPECT_EQ(Take(SourceBatch(6) + SourceBatch(8) + SourceBatch(10) + partial.substr(0, bytes)), "");
    EXPECT_EQ(taken_, SourceBatch(10));
  }
}

TEST_F(CursorTest, C1TakesNothingAboveTheHighWatermark) {
  EXPECT_EQ(Take(SourceBatch(8) + SourceBatch(10) + SourceBatch(12), 13), "");
  EXPECT_EQ(taken_, SourceBatch(10));
}

TEST_F(CursorTest, C1AShorterEpochIsADivergence) {
  EXPECT_EQ(cursor_.OnEpochEnd(log_, 9).reason, "diverged");
  EXPECT_TRUE(cursor_.state().unconfirmed);
}

TEST_F(CursorTest, C1AnotherLastBatchIsADivergence) {
  for (const std::string& other : {SourceBatch(8, 2, 5, "other"), SourceBatch(8, 2, 6), SourceBatch(8, 3),
                                   SourceBatch(9, 1), SourceBatch(10, 1, 4)}) {
    Begin({});
    EXPECT_EQ(Take(other + SourceBatch(20)), "diverged");
    EXPECT_EQ(taken_, "");
    EXPECT_FALSE(cursor_.verified());
  }
}

TEST_F(CursorTest, ARemovedLastBatchIsAcceptedUnlessTheLogsHaveDiverged) {
  EXPECT_EQ(Take(SourceBatch(14)), "");
  EXPECT_EQ(taken_, SourceBatch(14));
  Begin({.unconfirmed = true});
  EXPECT_EQ(Take(SourceBatch(14)), "diverged");
  Begin({.unconfirmed = true});
  EXPECT_EQ(Take(SourceBatch(8)), "");
  EXPECT_FALSE(cursor_.state().unconfirmed);
}

TEST_F(CursorTest, C3OnlyAConfirmedLogFollowsAStartAboveItsEnd) {
  EXPECT_EQ(cursor_.OnStart(log_, 50).reason, "");
  Begin({.unconfirmed = true});
  EXPECT_EQ(cursor_.OnStart(log_, 50).reason, "diverged");
  Begin({});
  EXPECT_EQ(cursor_.OnStart(log_, 0).reason, "diverged") << "offset 9 is out of range, so the source is shorter";
}

TEST_F(CursorTest, OnlyAnEmptyLogTakesABatchThatBeginsBeforeItsEnd) {
  ASSERT_EQ(Take(SourceBatch(8)), "");
  EXPECT_EQ(Take(SourceBatch(9, 3)), "diverged");
  log_ = {10, 10, 10, kNoEpoch, LeaderEpoch(1000)};
  cursor_ = Cursor({}, std::nullopt, log_);
  EXPECT_EQ(Take(SourceBatch(9, 3)), "");
  EXPECT_EQ(taken_, SourceBatch(9, 3));
}

TEST_F(CursorTest, C2HoldsBackABatchOfItsOwnEpoch) {
  EXPECT_EQ(Take(SourceBatch(8) + SourceBatch(10, 2, 999) + SourceBatch(12, 2, 1000)), "blocked");
  EXPECT_EQ(taken_, SourceBatch(10, 2, 999));
}

TEST_F(CursorTest, C4AGapIsStaleOnlyAfterHalfOfTheTombstonesTime) {
  log_.tombstone_ms = 1000;
  const std::string answer = SourceBatch(8) + SourceBatch(10) + SourceBatch(13);
  Begin({.current_ms = kCursorNow - 500});
  EXPECT_EQ(Take(answer), "");
  Begin({.current_ms = kCursorNow - 501});
  EXPECT_EQ(Take(answer), "stale");
  EXPECT_EQ(taken_, SourceBatch(10));
  EXPECT_TRUE(cursor_.state().stale);
}

TEST_F(CursorTest, C4ALongerTimeForTombstonesDoesNotHelpACopyThatWasAlreadyTooFarBehind) {
  log_.tombstone_ms = 1'000'000;
  log_.stale_before_ms = kCursorNow - 500;
  const std::string answer = SourceBatch(8) + SourceBatch(13);
  Begin({.current_ms = kCursorNow - 500});
  EXPECT_EQ(Take(answer), "");
  Begin({.current_ms = kCursorNow - 501});
  EXPECT_EQ(Take(answer), "stale");
}

TEST_F(CursorTest, LimitsTheMarkersOfOneAppend) {
  const auto marker = [](int64_t offset) { return SourceBatch(offset, 1, 5, "v", BatchHeader::kControl); };
  std::string answer = SourceBatch(8);
  for (int i = 0; i < 2000; ++i) answer += marker(10 + i);
  EXPECT_EQ(Take(answer), "");
  EXPECT_EQ(taken_.size(), 500 * marker(0).size());
}

TEST_F(CursorTest, C9NamesWhatCannotBeStored) {
  std::string other = SourceBatch(10);
  other[16] = 1;
  EXPECT_EQ(Take(SourceBatch(8) + other.substr(0, 30)), "old format");
  other[16] = 3;
  EXPECT_EQ(Take(other), "invalid");
  EXPECT_EQ(Take(SourceBatch(10), INT64_MAX), "invalid");
  EXPECT_EQ(cursor_.OnStart(log_, INT64_MAX).reason, "invalid");
}

TEST_F(CursorTest, TheLagGrowsWhileTheSourceIsSilent) {
  ASSERT_EQ(Take(SourceBatch(8), 10), "");
  EXPECT_EQ(cursor_.Lag(log_, kCursorNow + 2000).seconds, 0);
  EXPECT_EQ(cursor_.Lag(log_, kCursorNow + 60'000).seconds, 60);
  ASSERT_EQ(Take("", 17), "");
  EXPECT_EQ(cursor_.Lag(log_, kCursorNow).records, 7);
}

TEST_F(CursorTest, TheInvariantsFailIfTheLogGrowsUnnoticed) {
  ASSERT_EQ(Take(SourceBatch(8) + SourceBatch(10)), "");
  log_.end = 12;
  EXPECT_DEATH(cursor_.CheckInvariants(log_), "does not end the log");
  cursor_.OnLogChanged(log_, taken_);
  cursor_.CheckInvariants(log_);
}

TEST_F(CursorTest, TheInvariantsFailIfADoubtedCursorWithoutABatchIsNotRestarted) {
  log_ = {10, 10, 10, kNoEpoch, LeaderEpoch(1000)};
  cursor_ = Cursor({}, std::nullopt, log_);
  cursor_.Doubt();
  EXPECT_DEATH(cursor_.CheckInvariants(log_), "no batch to compare");
  cursor_.Restart(log_);
  cursor_.CheckInvariants(log_);
}

TEST(FirstProducerId, C5DiffersBetweenClustersAndIsExactInJavaScript) {
  const int64_t a = cluster::FirstProducerId("MkU3OEVBNTcwNTJENDM2Qg"),
                b = cluster::FirstProducerId("q1Sh-9_ISia_zwGINzRvyQ");
  EXPECT_GT(std::abs(a - b), 1'000'000'000'000);
  for (const int64_t first : {a, b}) EXPECT_TRUE(first >= int64_t{1} << 40 && first < int64_t{1} << 53) << first;
}

}  // namespace
}  // namespace synod::broker::links
