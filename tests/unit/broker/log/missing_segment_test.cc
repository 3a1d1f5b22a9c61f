// B39: recovery tells segments that a log has deleted from those that went missing.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/log/log_state.h"
#include "broker/log/start_mark.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// Offsets 0 to 4, each in a segment of its own.
class MissingSegmentTest : public ::testing::Test, protected LogHarness {
 protected:
  void SetUp() override {
    settings.segment_bytes = 1000;
    settings.retention_ms = -1;
    Open();
    for (int i = 0; i < 5; ++i) Append(MakeBatch(1, std::string(600, 'v')));
    ASSERT_TRUE(log->CloseCleanly().ok());
  }
  void RemoveFirst(int64_t count) {
    log.reset();
    for (int64_t base = 0; base < count; ++base)
      ASSERT_TRUE(disk.Remove(path + "/" + Segment{.base_offset = base}.LogName()).ok());
  }
};

TEST_F(MissingSegmentTest, MissingFirstSegmentsAreDamageUntilTheLogIsTruncated) {
  RemoveFirst(2);
  for (const bool clean : {true, false}) {
    Open(clean);
    EXPECT_EQ(log->start_offset(), 0);
    EXPECT_EQ(log->damaged_from(), 0);
    EXPECT_EQ(Ranges(2, 3), std::vector<std::string>{"2-2"});
  }
  ASSERT_TRUE(log->TruncateTo(0).ok());
  EXPECT_EQ(log->end_offset(), 0);
  EXPECT_EQ(log->damaged_from(), -1);
}

TEST_F(MissingSegmentTest, ALogWithoutAnySegmentFetchesFromItsStart) {
  RemoveFirst(5);
  Open();
  EXPECT_EQ(log->damaged_from(), 0);
  ASSERT_TRUE(log->TruncateTo(0).ok());
  EXPECT_EQ(log->end_offset(), 0);
}

TEST_F(MissingSegmentTest, ATruncationThatLeavesNoBatchKeepsTheStart) {
  RemoveFirst(3);
  Open();
  ASSERT_TRUE(log->TruncateTo(3).ok());
  Crash();
  Open();
  EXPECT_EQ(log->start_offset(), 0);
  EXPECT_EQ(log->end_offset(), 0);
  EXPECT_TRUE(log->end_in_doubt());
}

TEST_F(MissingSegmentTest, LaterSegmentsStayAlthoughTheCheckpointIsLostToo) {
  log.reset();
  ASSERT_TRUE(disk.Remove(path + "/checkpoint").ok());
  ASSERT_TRUE(disk.Remove(path + "/" + Segment{.base_offset = 1}.LogName()).ok());
  disk.Put(path + "/" + Segment{.base_offset = 3}.LogName(), std::string(512, '\0'));
  for (const bool clean : {true, false}) {
    Open(clean);
    EXPECT_EQ(log->damage(), (std::vector<OffsetRange>{{1, 2}, {3, 4}}));
    EXPECT_EQ(Ranges(2, 3), std::vector<std::string>{"2-2"});
    EXPECT_EQ(Ranges(4, 5), std::vector<std::string>{"4-4"});
  }
}

TEST_F(MissingSegmentTest, AnUnsyncedSegmentBeforeTheFirstCheckpointIsNoGapOfCompaction) {
  log.reset();
  ASSERT_TRUE(disk.Remove(path + "/checkpoint").ok());
  disk.Put(path + "/" + Segment{.base_offset = 1}.LogName(), "");
  settings.compact = true;
  Open(/*clean=*/false);
  EXPECT_EQ(log->end_offset(), 1);
}

TEST_F(MissingSegmentTest, ACrashBetweenADeletionAndItsCheckpointIsNoDamage) {
  ASSERT_TRUE(log->RaiseStart(2).ok());
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    Crash(seed, sim::CrashKind::kKeepAll);
    Open();
    EXPECT_EQ(log->start_offset(), 2);
    EXPECT_EQ(log->damaged_from(), -1);
  }
}

// Release 0.5 leaves no mark.
TEST_F(MissingSegmentTest, MissingSegmentsThatHaveExpiredAreNoDamage) {
  RemoveFirst(2);
  settings.retention_ms = 1000;
  now += 2000;
  Open();
  EXPECT_EQ(log->start_offset(), 2);
  EXPECT_EQ(log->damaged_from(), -1);
}

TEST_F(MissingSegmentTest, TheAgreedStartIsStoredWithTheLog) {
  const StoredStart agreed{LeaderEpoch(7), {.offset = 3, .deleted = 1}};
  ASSERT_TRUE(log->SetStoredStart(agreed).ok());
  ASSERT_TRUE(log->RaiseStart(3).ok());
  Sync();
  Sync();
  Crash();
  Open();
  EXPECT_EQ(log->stored_start(), agreed);
  EXPECT_TRUE(disk.Exists(path + "/start.7.3.1.3"));
}

TEST_F(MissingSegmentTest, ALoweredStartIsDamageAfterACrash) {
  ASSERT_TRUE(log->RaiseStart(3).ok());
  ASSERT_TRUE(log->LowerStart(1).ok());
  Crash();
  Open();
  EXPECT_EQ(log->start_offset(), 1);
  EXPECT_EQ(log->damaged_from(), 1);
  EXPECT_EQ(Ranges(3, 4), std::vector<std::string>{"3-3"});
}

TEST(StartMark, OtherNamesAreNoMarks) {
  for (const char* name : {"start.", "start.1.2.3", "start.1.2.3.4", "start.1.2.1.04", "start.-2.0.0.0",
                           "start.1.2.1.x", "start.1.2.1.2.new", "00000000000000000000.log"}) {
    EXPECT_EQ(StartMark::FromName(name), std::nullopt) << name;
  }
  EXPECT_EQ(StartMark::FromName("start.-1.0.0.9"), (StartMark{.erased = 9}));
}

}  // namespace
}  // namespace synod::broker::log
