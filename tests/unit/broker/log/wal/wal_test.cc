// B29: what the write-ahead log saves, and what it does with a full disk and with corruption.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/log/downgrade_guard.h"
#include "broker/log/read_error.h"
#include "broker/log/wal/wal_format.h"
#include "tests/unit/broker/log/wal/wal_harness.h"

namespace synod::broker::log {
namespace {

class WalTest : public ::testing::Test {
 protected:
  static constexpr char kMeta[] = "version=0\nbroker.id=1\n";

  void SetUp() override {
    h_.disk.Put("/logs/meta.properties", kMeta);
    Start();
    h_.WriteToAll("first");  // creates the segments
  }
  void Start() { ASSERT_EQ(h_.Start(), absl::OkStatus()); }
  std::string FirstFile() { return h_.disk.Files("/logs/wal/").front(); }
  void CorruptFrame(size_t index) {
    const std::string bytes = h_.disk.Contents(FirstFile());
    const auto frames = DecodeWalFile(*ParseWalFileName(FirstFile().substr(10)), bytes);
    h_.disk.FlipBit(FirstFile(), frames->at(index).position + kWalHeaderBytes, 0);
  }
  void ExpectEnds(int64_t end) {
    for (const auto& log : h_.logs) EXPECT_EQ(log->end_offset(), end);
  }

  WalHarness h_{20};
};

TEST_F(WalTest, B29OneSyncServesAllPartitions) {
  h_.WriteToAll("second");  // prepares the next file
  const uint64_t syncs = h_.disk.syncs();
  h_.WriteToAll("third");
  EXPECT_EQ(h_.disk.syncs(), syncs + 1);
  h_.CutPower();
  Start();
  ExpectEnds(3);
}

// The last log belongs to a deleted topic, and its second record is durable in the write-ahead log alone.
class WalOfKeptReplicaTest : public WalTest {
 protected:
  void SetUp() override {
    WalTest::SetUp();
    h_.WriteToAll("second");
    h_.commit->Forget(h_.logs.back().get());
    h_.logs.pop_back();
    ASSERT_EQ(h_.disk.CreateDirectories(storage::DirectoryOf(kept_)), absl::OkStatus());
    ASSERT_EQ(h_.files->DiscardInto("/logs/t-19", kept_), absl::OkStatus());
  }
  void ExpectBothRecordsAfterAPowerCut() {
    h_.CutPower();
    Start();
    const auto log = PartitionLog::Open(h_.files.get(), kept_, TestTopicId(), h_.settings, false, kNow);
    ASSERT_EQ(log.status(), absl::OkStatus());
    EXPECT_EQ((*log)->end_offset(), 2);
  }

  const std::string kept_ = "/logs/quarantine/" + TestTopicId().ToString() + "/t-19";
};

TEST_F(WalOfKeptReplicaTest, B30AReplayFindsIt) { ExpectBothRecordsAfterAPowerCut(); }

TEST_F(WalOfKeptReplicaTest, B30ItIsSyncedBeforeAnotherTakesItsName) {
  h_.logs.emplace_back();
  ASSERT_EQ(h_.OpenLog(19), absl::OkStatus());
  ExpectBothRecordsAfterAPowerCut();
}

TEST_F(WalOfKeptReplicaTest, B30ItIsSyncedBeforeItsEntriesAreOverwritten) {
  h_.tasks.clear();  // its own sync never runs
  for (int i = 0; i < 30; ++i) h_.WriteToAll(std::string(1000, 'x'));
  ExpectBothRecordsAfterAPowerCut();
}

TEST_F(WalOfKeptReplicaTest, B30AFailedSyncIsReportedAlsoAfterAShortage) {
  h_.disk.SetMaxOpenFiles(0);
  h_.RunAnyTask();  // the sync, whose result is yet to reach the loop
  h_.disk.SetMaxOpenFiles(1000);
  h_.disk.FailSync(sim::Fault::kIo);
  h_.Settle();
  EXPECT_EQ(h_.failure, absl::OkStatus());
  h_.Settle();  // the pause ends
  EXPECT_FALSE(h_.failure.ok());
  ExpectBothRecordsAfterAPowerCut();
}

TEST_F(WalOfKeptReplicaTest, ALaterReleaseDoesNotSyncItAgain) {
  h_.Settle();
  const uint64_t syncs = h_.disk.syncs();
  ASSERT_EQ(h_.files->ReleaseFromWal("/logs/t-19"), absl::OkStatus());
  EXPECT_EQ(h_.disk.syncs(), syncs + 2) << "the log directory and the release";
  ExpectBothRecordsAfterAPowerCut();
}

TEST_F(WalTest, RecordsDoNotWaitForCheckpoints) {
  for (const auto& log : h_.logs) log->WantCheckpoint();
  h_.WriteToAll("second");
  for (size_t i = 0; i < h_.logs.size(); ++i) {
    EXPECT_TRUE(h_.disk.Exists(WalHarness::PathOf(i) + "/checkpoint"));
    EXPECT_FALSE(h_.disk.Exists(WalHarness::PathOf(i + 1) + "/checkpoint"));
    h_.Settle();
  }
}

TEST_F(WalTest, ALargeAppendIsWrittenOnce) {
  const uint64_t writes = h_.disk.writes();
  h_.WriteToAll(std::string(70'000, 'x'));
  EXPECT_EQ(h_.disk.writes(), writes + h_.logs.size());
}

TEST_F(WalTest, FilesAreReusedWithinTheLimit) {
  for (int i = 0; i < 40; ++i) {
    h_.WriteToAll(std::string(1000, 'x'));
    ASSERT_LE(h_.disk.Files("/logs/wal/").size(), 4U);
  }
  h_.CutPower();
  Start();
  ExpectEnds(41);
  EXPECT_THAT(h_.disk.Files("/logs/wal.corrupt"), ::testing::IsEmpty());
}

TEST_F(WalTest, B12WithoutRoomForAFileTheLogsSyncThemselves) {
  h_.CutPower();
  Start();
  h_.disk.SetCapacity(h_.disk.used_bytes() + 30'000);
  h_.WriteToAll("second");
  h_.WriteToAll("third");
  EXPECT_THAT(h_.disk.Files("/logs/wal/"), ::testing::IsEmpty());
  h_.disk.SetCapacity(sim::SimDisk::kUnlimited);
  h_.Settle();
  h_.WriteToAll("fourth");
  EXPECT_THAT(h_.disk.Contents(FirstFile()), ::testing::HasSubstr("fourth"));
}

TEST_F(WalTest, B12AReplayWithoutRoomKeepsTheLog) {
  h_.WriteToAll("second");
  h_.CutPower();
  h_.disk.SetCapacity(h_.disk.used_bytes() - h_.options.file_bytes);
  EXPECT_THAT(h_.Start().ToString(), ::testing::HasSubstr("free some space"));
  h_.CutPower();
  h_.disk.SetCapacity(sim::SimDisk::kUnlimited);
  Start();
  ExpectEnds(2);
}

TEST_F(WalTest, B12AReplayOnAFullDiskGivesUpTheSpareFile) {
  h_.WriteToAll("second");
  h_.CutPower();
  h_.disk.SetCapacity(h_.disk.used_bytes());
  Start();
  ExpectEnds(2);
}

TEST_F(WalTest, NoEntryFollowsATruncationThatWasNeverSynced) {
  ASSERT_TRUE(h_.logs[0]->CloseCleanly().ok());
  ASSERT_TRUE(h_.Append(0, std::string(70'000, 'x')).ok());
  h_.Settle();
  h_.disk.StopAfterSyncs(0);
  ASSERT_FALSE(h_.logs[0]->TruncateTo(1).ok());
  h_.EndProcess();
  h_.disk.KillProcess();
  Start();
  h_.WriteToAll("second");
  h_.CutPower();
  Start();
  EXPECT_THAT(h_.disk.Contents(WalHarness::SegmentOf(0)), ::testing::HasSubstr("second"));
}

TEST_F(WalTest, ANewStartOffsetIsStoredByTheNextSync) {
  for (const auto& log : h_.logs) ASSERT_TRUE(log->RaiseStart(1).ok());
  h_.WriteToAll("second");
  h_.CutPower(sim::CrashKind::kKeepAll);
  Start();
  for (const auto& log : h_.logs) EXPECT_EQ(log->start_offset(), 1);
}

TEST_F(WalTest, B27AReadErrorKeepsTheLog) {
  h_.WriteToAll("second");
  h_.CutPower();
  h_.disk.FailRead();
  EXPECT_TRUE(IsReadError(h_.Start()));
  h_.CutPower();
  Start();
  ExpectEnds(2);
}

TEST_F(WalTest, ACorruptLogIsReplayedUpToTheGapAndKept) {
  for (const char* value : {"second", "third", "fourth"}) h_.WriteToAll(value);
  h_.CutPower();
  CorruptFrame(1);
  Start();
  ExpectEnds(2);
  EXPECT_THAT(h_.disk.Contents(h_.disk.Files("/logs/wal.corrupt").at(0)), ::testing::HasSubstr("fourth"));
}

TEST_F(WalTest, ACorruptFrameCostsOnlyItsOwnReplicas) {
  for (const size_t log : {0, 1}) {
    ASSERT_TRUE(h_.Append(log, "second").ok());
    h_.Settle();
  }
  h_.CutPower();
  CorruptFrame(0);
  Start();
  EXPECT_EQ(h_.logs[0]->end_offset(), 1);
  EXPECT_EQ(h_.logs[1]->end_offset(), 2);
}

TEST_F(WalTest, ALostReleaseOverwritesNoRecord) {
  h_.WriteToAll("truncated");
  ASSERT_TRUE(h_.logs[0]->TruncateTo(1).ok());
  ASSERT_TRUE(h_.Append(0, "its replacement").ok());
  h_.Settle();
  const std::string segment = h_.disk.Contents(WalHarness::SegmentOf(0));
  h_.CutPower();
  CorruptFrame(1);
  Start();
  EXPECT_EQ(h_.disk.Contents(WalHarness::SegmentOf(0)), segment);
}

TEST_F(WalTest, GarbageInATornSegmentIsOverwritten) {
  h_.WriteToAll("second");
  h_.CutPower();
  h_.disk.Put(WalHarness::SegmentOf(0), h_.disk.Contents(WalHarness::SegmentOf(0)) + std::string(200, '?'));
  Start();
  ExpectEnds(2);
}

TEST_F(WalTest, ATopicThatIsCreatedAgainCostsOneRelease) {
  h_.WriteToAll("second");
  const uint64_t syncs = h_.disk.syncs();
  for (const auto& log : h_.logs) {
    h_.commit->Forget(log.get());
    ASSERT_TRUE(log->Delete().ok());
  }
  for (size_t i = 0; i < h_.logs.size(); ++i) ASSERT_TRUE(h_.OpenLog(i).ok());
  EXPECT_EQ(h_.disk.syncs(), syncs + 2);
  h_.WriteToAll("again");
  h_.CutPower();
  Start();
  ExpectEnds(1);
}

TEST_F(WalTest, OlderReleasesAreKeptOutUntilACleanStop) {
  h_.WriteToAll("second");
  ASSERT_TRUE(h_.files->PreventDowngrade(WalHarness::PathOf(0)).ok());
  h_.CutPower();
  EXPECT_THAT(h_.disk.Contents("/logs/meta.properties"),
              ::testing::EndsWith(absl::StrCat("\nbroker.id=", kReplayNotice, "\n")));
  Start();
  for (const char* value : {"third", "fourth"}) h_.WriteToAll(value);
  ASSERT_EQ(h_.Stop(), absl::OkStatus());
  EXPECT_EQ(h_.disk.Contents("/logs/meta.properties"), WithDowngradeGuard(kMeta));
  h_.CutPower();
  EXPECT_THAT(h_.disk.Files("/logs/wal/"), ::testing::IsEmpty());
  Start();
  ExpectEnds(4);
}

TEST_F(WalTest, TurningItOffReplaysItFirst) {
  h_.WriteToAll("second");
  h_.CutPower();
  h_.options.max_bytes = 0;
  Start();
  ExpectEnds(2);
  EXPECT_EQ(h_.disk.Contents("/logs/meta.properties"), kMeta);
}

TEST(WalFormat, AnyChangedByteCostsExactlyItsFrame) {
  ByteWriter entries;
  WalEntry{"t-0", TestTopicId(), 5, 300}.EncodeHead(7, &entries);
  entries.Append("batches");
  const std::string first = EncodeWalHeader(77, 0, entries.bytes()) + entries.bytes();
  const std::string file = first + EncodeWalHeader(77, 1, entries.bytes()) + entries.bytes();
  EXPECT_THAT(*DecodeWalFile(78, file), ::testing::IsEmpty());  // as after the file's reuse
  for (size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] = static_cast<char>(~changed[at]);
    const auto frames = DecodeWalFile(77, changed);
    ASSERT_EQ(frames->size(), 1U) << at;
    EXPECT_EQ(frames->front().number, at < first.size() ? 1U : 0U);
    EXPECT_EQ(frames->front().entries.at(0).batches, "batches");
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(DecodeWalFile(77, EncodeWalHeader(77, 0, "?") + "?").status()));
}

}  // namespace
}  // namespace synod::broker::log
