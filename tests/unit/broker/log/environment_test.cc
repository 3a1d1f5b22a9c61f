// B12: a full disk, a lack of descriptors or a missing permission is no damage, and the log goes on afterwards.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/log/log_files.h"
#include "broker/log/shortage.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

class EnvironmentTest : public ::testing::Test {
 protected:
  EnvironmentTest() {
    h_.settings.segment_bytes = 1000;
    h_.Open();
  }
  // Three fill a segment.
  static std::string Batch() { return MakeBatch(1, std::string(250, 'x')); }
  void Fill(int batches) {
    for (int i = 0; i < batches; ++i) h_.Append(Batch());
    h_.Sync();
  }
  absl::Status TryAppend() { return h_.log->AppendAsLeader(Batch(), LeaderEpoch(1), h_.now).status(); }
  std::map<std::string, std::string> Segments() const {
    std::map<std::string, std::string> segments;
    for (const std::string& path : h_.disk.Files(h_.path)) {
      if (path.ends_with(".log")) segments[path] = h_.disk.Contents(path);
    }
    return segments;
  }
  // With shared LogFiles that watch a disk of that size.
  void OpenWatched(uint64_t capacity) {
    h_.log.reset();
    h_.disk.SetCapacity(capacity);
    files_ = std::make_unique<LogFiles>(&h_.disk);
    files_->space()->Watch("/logs");
    h_.log = *PartitionLog::Open(files_.get(), h_.path, TestTopicId(), h_.settings, false, h_.now);
  }
  void TearDown() override { h_.log.reset(); }

  LogHarness h_;
  std::unique_ptr<LogFiles> files_;
};

TEST_F(EnvironmentTest, AFileThatCannotBeOpenedOrReadAtAStartChangesNoSegment) {
  for (const int batches : {2, 6}) {  // without a checkpoint, then with one
    Fill(batches);
    const auto segments = Segments();
    const int64_t end = h_.log->end_offset();
    h_.Append(Batch());  // behind the checkpoint
    h_.Sync();
    const auto before = Segments();
    ASSERT_NE(before, segments);
    for (const std::string& path : h_.disk.Files(h_.path)) {
      for (const bool forbidden : {false, true}) {
        forbidden ? h_.disk.Forbid(path) : h_.disk.FailReadsOf(path);
        const absl::Status opened = h_.TryOpen();
        EXPECT_TRUE(opened.ok() || absl::IsPermissionDenied(opened) || absl::IsInternal(opened)) << opened;
        h_.disk.ClearFaults();
        ASSERT_EQ(Segments(), before) << path;
        h_.Open();
        EXPECT_EQ(h_.log->end_offset(), end + 1) << path;
        EXPECT_EQ(h_.log->damaged_from(), -1) << path;
      }
    }
  }
}

TEST_F(EnvironmentTest, AnUnreadableCheckpointIsNotTakenForAMissingOne) {
  Fill(2);
  ASSERT_TRUE(h_.log->RaiseStart(1).ok());
  ASSERT_TRUE(h_.log->CloseCleanly().ok());
  h_.disk.Forbid(h_.path + "/checkpoint");
  EXPECT_TRUE(absl::IsPermissionDenied(h_.TryOpen()));
}

TEST_F(EnvironmentTest, AReadThatFailsMarksNothingAndRebuildsNoIndex) {
  Fill(8);
  ASSERT_TRUE(h_.log->CloseCleanly().ok());
  for (const std::string& path : h_.disk.Files(h_.path)) {
    h_.Open(true);
    h_.disk.FailReadsOf(path);
    const uint64_t writes = h_.disk.writes();
    for (const int64_t offset : {1, 4, 7}) {
      std::string out;
      EXPECT_FALSE(absl::IsDataLoss(h_.log->Read(offset, INT64_MAX, 1, true, &out).status())) << path;
    }
    h_.disk.ClearFaults();
    EXPECT_EQ(h_.disk.writes(), writes) << path;
    EXPECT_EQ(h_.Ranges(1).size(), 7u) << path;
  }
}

TEST_F(EnvironmentTest, APartlyWrittenBatchDoesNotCostTheSegmentsAfterIt) {
  Fill(1);
  h_.disk.FailWrite(sim::Fault::kNoSpace);
  EXPECT_TRUE(IsShortage(TryAppend()));
  EXPECT_EQ(h_.log->end_offset(), 1);
  h_.Append(MakeBatch(1, std::string(900, 'y')));  // begins a segment
  const absl::StatusOr<PartitionLog::SyncWork> work = h_.log->BeginSync();
  ASSERT_TRUE(work.ok());
  h_.Crash(1, sim::CrashKind::kKeepAll);  // before the checkpoint has its name
  h_.Open();
  EXPECT_THAT(h_.Ranges(0), ::testing::ElementsAre("0-0", "1-1"));
}

TEST_F(EnvironmentTest, AppendsStopAtTheReserveAndResumeWhenRetentionHasFreedSpace) {
  OpenWatched(64 << 10);
  h_.Append(MakeBatch(1, "v", kNow, From(7, 0, 0)));
  absl::Status status;
  while ((status = TryAppend()).ok()) h_.Sync();
  EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr("disk is full"));
  EXPECT_TRUE(IsShortage(status));
  EXPECT_TRUE(files_->space()->full());
  EXPECT_EQ(files_->space()->refused_appends(), 1u);
  EXPECT_GT(*h_.disk.FreeSpace("/logs"), 2000u);
  const int64_t end = h_.log->end_offset();
  EXPECT_EQ(static_cast<int64_t>(h_.Ranges(0).size()), end);
  files_->Poll();
  const std::string second = MakeBatch(1, "v", kNow, From(7, 0, 2));
  EXPECT_TRUE(IsShortage(h_.log->AppendAsLeader(second, LeaderEpoch(1), h_.now).status())) << "not: out of order";
  ASSERT_TRUE(h_.log->RaiseStart(end / 2).ok());
  files_->Poll();
  EXPECT_EQ(h_.Append(Batch()).base_offset, end);
}

TEST_F(EnvironmentTest, RetentionEmptiesALogOnADiskThatAnotherProgramHasFilled) {
  Fill(2);
  OpenWatched(1 << 20);
  h_.disk.Put("/other", std::string(*h_.disk.FreeSpace("/logs"), 'x'));
  ASSERT_TRUE(h_.log->Retain(2, h_.now + 2 * h_.settings.retention_ms).ok());
  EXPECT_EQ(h_.log->size_bytes(), 0);
  h_.Crash();
  h_.Open();
  EXPECT_EQ(h_.log->end_offset(), 2);
}

TEST_F(EnvironmentTest, ABatchAfterAGapIsNotSyncedUntilItsCheckpointFits) {
  h_.settings.compact = true;
  h_.Open();
  Fill(1);
  ASSERT_TRUE(h_.log->AppendAsFollower(Stamped(Batch(), 5, 1), h_.now).ok());
  h_.disk.SetCapacity(h_.disk.used_bytes());
  h_.Sync();
  EXPECT_EQ(h_.log->synced_offset(), 1);
  h_.disk.SetCapacity(sim::SimDisk::kUnlimited);
  h_.Sync();
  EXPECT_EQ(h_.log->synced_offset(), 6);
  h_.Crash();
  h_.Open();
  EXPECT_EQ(h_.log->end_offset(), 6);
}

TEST_F(EnvironmentTest, TheCheckpointAfterAGapTakesTheBallastOfADiskThatAnotherProgramHasFilled) {
  h_.settings.compact = true;
  Fill(1);
  OpenWatched(1 << 20);
  ASSERT_TRUE(h_.log->AppendAsFollower(Stamped(Batch(), 5, 1), h_.now).ok());
  h_.disk.Put("/other", std::string(*h_.disk.FreeSpace("/logs"), 'x'));
  h_.Sync();
  EXPECT_EQ(h_.log->synced_offset(), 6);
  h_.Crash();
  h_.disk.SetCapacity(sim::SimDisk::kUnlimited);
  h_.Open();
  EXPECT_EQ(h_.log->end_offset(), 6);
}

TEST_F(EnvironmentTest, ALogRecoversAndIsReadAndShortenedWithoutAFreeByte) {
  for (int i = 0; i < 8; ++i) h_.Append(Batch());
  h_.Crash(1, sim::CrashKind::kKeepAll);
  for (const std::string& path : h_.disk.Files(h_.path)) {
    if (!path.ends_with(".index")) continue;
    ASSERT_TRUE(h_.disk.Remove(path).ok());
  }
  h_.disk.SetCapacity(h_.disk.used_bytes());
  h_.Open();
  h_.Sync();
  EXPECT_EQ(h_.log->synced_offset(), 8);
  EXPECT_EQ(h_.Ranges(1).size(), 7u);
  for (int pass = 0; pass < 2; ++pass) ASSERT_TRUE(h_.log->Retain(8, h_.now + 2 * h_.settings.retention_ms).ok());
  EXPECT_EQ(h_.log->size_bytes(), 0);
}

TEST_F(EnvironmentTest, D12ASyncThatFailsForLackOfSpaceIsNoShortage) {
  Fill(4);
  for (uint64_t call = 0; call < 2; ++call) {
    h_.Open();
    h_.disk.FailSync(sim::Fault::kNoSpace, call);
    const absl::Status status = h_.log->StartAnewAt(10);
    EXPECT_FALSE(status.ok() || IsShortage(status)) << status;
  }
}

TEST_F(EnvironmentTest, ManySegmentsBetweenTwoSyncsNeedFewDescriptors) {
  h_.disk.SetMaxOpenFiles(16);
  h_.Open();
  Fill(150);
  h_.disk.ForgetCache();
  std::string out;
  EXPECT_TRUE(absl::IsUnavailable(h_.log->Read(1, INT64_MAX, 1, true, &out).status()));
  EXPECT_LE(h_.disk.open_files(), 2u);
  h_.Crash();
  h_.Open();
  EXPECT_EQ(h_.log->end_offset(), 150);
}

TEST_F(EnvironmentTest, CachedFilesAreClosedWhenDescriptorsRunOut) {
  Fill(30);
  h_.disk.SetMaxOpenFiles(2);
  EXPECT_EQ(h_.Append(Batch()).base_offset, 30);
  EXPECT_EQ(h_.Ranges(1).size(), 30u);
  h_.disk.SetMaxOpenFiles(0);
  std::string out;
  EXPECT_TRUE(IsShortage(h_.log->Read(1, INT64_MAX, 1, true, &out).status()));
  EXPECT_TRUE(IsShortage(TryAppend()));
  h_.disk.ClearFaults();
  EXPECT_EQ(h_.Append(Batch()).base_offset, 31);
  EXPECT_EQ(h_.log->damaged_from(), -1);
}

}  // namespace
}  // namespace synod::broker::log
