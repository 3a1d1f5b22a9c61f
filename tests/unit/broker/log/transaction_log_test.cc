// Transactions in one log: sequences, truncation, retention, compaction, and the files that keep their state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/log/aborted_index.h"
#include "broker/log/downgrade_guard.h"
#include "broker/log/log_files.h"
#include "broker/log/shortage.h"
#include "tests/unit/broker/log/transaction_harness.h"

namespace synod::broker::log {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

struct TransactionLogTest : ::testing::Test, TransactionHarness {
  TransactionLogTest() {
    settings.segment_bytes = 400;  // five batches
    Open();
  }
  void Retain(int64_t after_ms) { ASSERT_TRUE(log->Retain(log->end_offset(), now += after_ms).ok()); }
};

TEST_F(TransactionLogTest, AMarkerIsKafkasControlBatch) {
  const std::string batch = EncodeMarker({7, 3, true, 0x01020304}, kNow);
  EXPECT_TRUE(ChecksumMatches(batch));
  EXPECT_EQ(BatchHeader::Decode(batch).attributes, 0x30);
  EXPECT_EQ(batch.substr(kBatchHeaderBytes), std::string("\x20\0\0\0\x08\0\0\0\1\x0c\0\0\1\2\3\4\0", 17));
  EXPECT_EQ(DecodeMarker(EncodeMarker({7, 3, false, -1}, kNow)), (TransactionMarker{7, 3, false, -1}));
  for (size_t size = 0; size < batch.size(); ++size) EXPECT_FALSE(DecodeMarker(batch.substr(0, size)));
  EXPECT_FALSE(DecodeMarker(BatchBuilder().Add(std::string(4, '\0'), std::string(6, '\0'), kNow).Build()));
}

TEST_F(TransactionLogTest, T12AnAbortedBatchHasNoDuplicates) {
  Send(1);
  Commit(1);
  Send(2);
  Send(1);
  EXPECT_TRUE(Append(InTransaction(1, 0, 1)).duplicate);
  Abort(1);
  Commit(2);
  Commit(1);
  Sync();
  Restart(/*clean=*/false);
  EXPECT_TRUE(Append(InTransaction(1, 0, 0)).duplicate);
  EXPECT_TRUE(Append(InTransaction(2, 0, 0)).duplicate);
  EXPECT_EQ(Append(InTransaction(1, 0, 1)).error, ErrorCode::kUnknownProducerId);
  BatchHeader longer = From(1, 0, 1);
  longer.attributes = BatchHeader::kTransactional;
  EXPECT_EQ(Append(BatchBuilder(longer).Add("k", "v", kNow).Add("k", "v", kNow).Build()).error,
            ErrorCode::kUnknownProducerId);
  Send(1);
  EXPECT_TRUE(Append(InTransaction(1, 0, 2)).duplicate);
}

TEST(AbortedEntries, T12ABatchMayBeAbortedOnceItsEntryIsDropped) {
  AbortedIndex index;
  index.Add({1, 3, 5});
  index.DropBelow(6);
  EXPECT_TRUE(index.MayCover(1, 4));
  EXPECT_FALSE(index.MayCover(1, 6));
}

TEST_F(TransactionLogTest, T6SequencesContinueAcrossAMarkerUnlessItRaisesTheEpoch) {
  Send(1);
  EXPECT_EQ(Append(MakeBatch(1, "v", kNow, From(1, 0, 1))).error, ErrorCode::kInvalidTxnState);
  Commit(1);
  EXPECT_TRUE(Append(InTransaction(1, 0, 0)).duplicate);
  EXPECT_EQ(Append(InTransaction(1, 0, 2)).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_THAT(log->open_transactions(), IsEmpty());
  Send(1);
  EXPECT_THAT(log->Producers(), ElementsAre(ProducerStatus{1, 0, 1, kNow, 0, 2}));
  End(1, false, 1);
  End(1, false, 0);  // is appended, but does not lower the epoch
  EXPECT_THAT(log->Producers(), ElementsAre(ProducerStatus{1, 1, -1, kNow, 2, -1}));
  EXPECT_EQ(Append(InTransaction(1, 0, 2)).error, ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(Append(InTransaction(1, 1, 2)).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Append(InTransaction(1, 1, 0)).base_offset, 5);
}

TEST_F(TransactionLogTest, B16AMarkerAloneFencesButLeavesTheSequenceUnknown) {
  End(1, false, 4);
  EXPECT_FALSE(log->KnowsProducer(1));
  EXPECT_EQ(Append(InTransaction(1, 3, 0)).error, ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(Append(InTransaction(1, 5, 9)).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Append(InTransaction(1, 4, 9)).base_offset, 1);
}

// KAFKA-9144.
TEST_F(TransactionLogTest, AProducerExpiresByTheAgeOfItsMarkerAndNeverWhileItsTransactionIsOpen) {
  Send(1);
  Send(2);
  Retain(2 * settings.producer_id_expiration_ms);
  Commit(2);
  Commit(3);
  Replicate();
  Restart(/*clean=*/true);
  Retain(settings.producer_id_expiration_ms);
  EXPECT_TRUE(log->KnowsProducer(2));
  EXPECT_EQ(log->LastMarker(3), (StoredMarker{1, 3}));
  Retain(1);
  EXPECT_THAT(log->Producers(), ElementsAre(ProducerStatus{1, 0, 0, kNow, -1, 0}));
}

// KAFKA-12153.
TEST_F(TransactionLogTest, T10ATruncatedMarkerReopensItsTransactionForTheNextLeader) {
  Commit(1);
  Plain("filler", 20);
  Send(1);
  Plain("filler", 10);
  for (const bool replicated : {false, true}) {
    End(1, false, 1);
    replicated ? Replicate() : Checkpoint();
    Restart(/*clean=*/false);
    ASSERT_TRUE(log->TruncateTo(32).ok());
    EXPECT_THAT(log->open_transactions(), ElementsAre(Pair(1, OpenTransaction{21, 0})));
    EXPECT_EQ(log->LastMarker(1), (StoredMarker{0, 0}));
    EXPECT_EQ(log->LastStableOffset(32), 21);
  }
  Send(1);
  Commit(1);
  EXPECT_THAT(Consume(), ::testing::IsSupersetOf({21, 32}));
}

TEST_F(TransactionLogTest, T10TruncationReopensTheTransactionOfAnExpiredProducer) {
  Send(1);
  Plain("filler", 20);
  Abort(1);
  Replicate();
  Retain(2 * settings.producer_id_expiration_ms);
  ASSERT_THAT(log->Producers(), IsEmpty());
  ASSERT_TRUE(log->TruncateTo(18).ok());
  EXPECT_EQ(log->LastStableOffset(18), 0);
}

TEST_F(TransactionLogTest, T10RecoveryKeepsTheOutcomeOfATransactionWhoseSyncedMarkerIsLost) {
  Send(1);
  Plain("filler", 5);
  Abort(1);
  Replicate();
  const std::string last = path + "/00000000000000000005.log";
  disk.Put(last, disk.Contents(last).substr(0, 100));
  Open();
  EXPECT_EQ(log->damaged_from(), 6);
  EXPECT_THAT(log->AbortedTransactions(0, 6), ElementsAre(AbortedTransaction{1, 0, 6}));
  ASSERT_TRUE(log->TruncateTo(6).ok());
  EXPECT_EQ(log->LastStableOffset(6), 0);
  EXPECT_THAT(log->AbortedTransactions(0, 6), IsEmpty());
}

TEST_F(TransactionLogTest, T10ATruncationReportsTheCorruptionThatHidesAMarker) {
  Send(1);
  Abort(1);
  Send(1);
  Commit(1);
  Replicate();
  disk.FlipBit(path + "/00000000000000000000.log", 140, 0);
  ASSERT_TRUE(log->TruncateTo(3).ok());
  EXPECT_EQ(log->damaged_from(), 0);  // its transaction too
}

TEST_F(TransactionLogTest, RetentionStopsAtTheLastStableOffsetButDeleteRecordsDoesNot) {
  Plain("filler", 6);
  Send(1);
  Plain("filler", 10);
  Send(1);
  Replicate();
  Retain(2 * settings.retention_ms);
  EXPECT_EQ(log->start_offset(), 5);
  ASSERT_TRUE(log->RaiseStart(16).ok());
  EXPECT_EQ(log->LastStableOffset(18), 16);
  Abort(1);
  EXPECT_THAT(Consume(), ElementsAre(16));
}

TEST_F(TransactionLogTest, B12AFullDiskStillTakesMarkersFromItsReserve) {
  disk.SetCapacity(1 << 20);
  LogFiles files(&disk);
  files.space()->Watch("/logs");
  const auto full = PartitionLog::Open(&files, "/logs/t-1", TestTopicId(), {}, false, now).value();
  while (full->AppendAsLeader(MakeBatch(1, std::string(10'000, 'x')), LeaderEpoch(1), now).ok()) {
  }
  EXPECT_TRUE(full->AppendMarker({1, 0, false, 0}, LeaderEpoch(1), now).ok());
  const std::string marker = Stamped(EncodeMarker({2, 0, false, 0}, now), full->end_offset(), 1);
  EXPECT_TRUE(IsShortage(full->AppendAsFollower(marker + Stamped(MakeBatch(1), full->end_offset() + 1, 1), now)));
  EXPECT_TRUE(full->AppendAsFollower(marker, now).ok());
}

TEST_F(TransactionLogTest, OlderReleasesCanReadTheDirectoryUntilItsFirstTransaction) {
  const std::string meta = "/logs/meta.properties";
  const std::string before = "version=0\nbroker.id=1\n";
  for (const bool leader : {true, false}) {
    ASSERT_TRUE(RemoveTree(&disk, path).ok());
    disk.Put(meta, before);
    Open();
    Append(MakeBatch(1, "v", kNow, From(2, 0, 0)));
    const auto append = [&] {
      return leader ? log->AppendMarker({1, 0, true, 0}, LeaderEpoch(1), now).status()
                    : log->AppendAsFollower(Stamped(InTransaction(1, 0, 0), 1, 1), now);
    };
    disk.FailWrite(sim::Fault::kNoSpace);
    EXPECT_TRUE(IsShortage(append()));
    Checkpoint();
    EXPECT_EQ(disk.Contents(path + "/checkpoint")[8], 1);
    EXPECT_EQ(disk.Contents(meta), before);
    EXPECT_TRUE(append().ok());
    Crash();
    EXPECT_EQ(disk.Contents(meta), absl::StrCat("version=0\nsynod.broker.id=1\nbroker.id=", kDowngradeNotice, "\n"));
  }
  Open();
  Send(1);
  Checkpoint();
  EXPECT_EQ(disk.Contents(path + "/checkpoint")[8], 2);
  EXPECT_EQ(disk.Contents(meta), WithDowngradeGuard(before));
  disk.Put(meta, before);
  Open();
  EXPECT_EQ(disk.Contents(meta), WithDowngradeGuard(before));
}

// ---- the aborted index ----

// Producer 1's transaction spans two blocks of producer 2's aborts. Only the record at kEnd is visible.
struct AbortedIndexTest : ::testing::Test, TransactionHarness {
  static constexpr int64_t kEnd = 4 * AbortedIndex::kBlockEntries + 2;
  AbortedIndexTest() {
    settings.segment_bytes = 100'000;
    Open();
    Send(1);
    while (log->end_offset() + 1 < kEnd) {
      Send(2);
      Abort(2);
    }
    Abort(1);
    Plain();
    Replicate();
    Restart(/*clean=*/true);
  }
  std::vector<std::string> Blocks() const {
    std::vector<std::string> files = disk.Files(path);
    std::erase_if(files, [](const std::string& file) { return !file.ends_with(".aborted"); });
    return files;
  }
};

TEST_F(AbortedIndexTest, T2OldAbortsAreStoredOnceAndFollowTruncationAndRetention) {
  Checkpoint();
  EXPECT_EQ(Blocks().size(), 2u);
  EXPECT_LT(disk.Contents(path + "/checkpoint").size(), 1000u);
  disk.FailReadsOf(path + "/00000000000000000000.log");
  Open();
  disk.ClearFaults();
  EXPECT_THAT(Consume(0, kEnd + 1, 100'000), ElementsAre(kEnd));
  ASSERT_TRUE(log->TruncateTo(10'000).ok());
  EXPECT_EQ(Blocks().size(), 1u);
  Commit(1);
  Commit(2);
  EXPECT_THAT(Consume(), ElementsAre(0, 9999));
  ASSERT_TRUE(log->RaiseStart(9000).ok());
  Checkpoint();
  EXPECT_THAT(Blocks(), IsEmpty());
  Open();
  EXPECT_THAT(Consume(), ElementsAre(9999));
}

TEST_F(AbortedIndexTest, T2MissingOrCorruptFilesAreRebuiltAndUnknownOutcomesAreNotServed) {
  Checkpoint();
  const std::vector<std::string> blocks = Blocks();
  const std::string bytes = disk.Contents(blocks.at(0));
  disk.FlipBit(blocks[0], 100, 0);
  Open(/*clean=*/true);
  EXPECT_EQ(disk.Contents(blocks[0]), bytes);
  EXPECT_THAT(Consume(), ElementsAre(kEnd));
  ASSERT_TRUE(disk.Remove(path + "/checkpoint").ok());
  Open();
  EXPECT_THAT(Consume(), ElementsAre(kEnd));
  Checkpoint();
  ASSERT_TRUE(disk.Remove(blocks.at(1)).ok());
  disk.FlipBit(path + "/00000000000000000000.log", 140, 0);
  Open();
  EXPECT_EQ(log->damaged_from(), 0);
}

// ---- compaction ----

struct CompactedTransactions : TransactionHarness {
  CompactedTransactions() {
    settings.segment_bytes = 400;
    settings.compact = true;
    settings.delete_old = false;
    settings.min_cleanable_dirty_ratio = 0;
    settings.delete_retention_ms = 1000;
    Open();
  }
  void Roll() {
    Plain("filler", 6);
    Replicate();
  }
  void Compact(int64_t after_ms = 0) {
    now += after_ms;
    ASSERT_TRUE(TryCompact(log->end_offset()).ok());
  }
  std::vector<int64_t> ConsumeBelow(int64_t end) {
    std::vector<int64_t> offsets = Consume();
    std::erase_if(offsets, [end](int64_t offset) { return offset >= end; });
    return offsets;
  }
};
struct TransactionCompactionTest : ::testing::Test, CompactedTransactions {};

// Redpanda 7143 and 10671.
TEST_F(TransactionCompactionTest, T2RightAfterARestartAbortedAndOpenRecordsSupersedeNothing) {
  for (const bool clean : {false, true}) {
    CompactedTransactions h;
    h.Plain("k");
    h.Send(1);
    h.Roll();
    h.Send(2);
    h.Roll();
    h.Abort(1);
    h.Sync();
    h.Restart(clean);
    EXPECT_THAT(h.ConsumeBelow(2), ElementsAre(0));
    h.Compact();
    EXPECT_THAT(h.ConsumeBelow(2), ElementsAre(0));
    EXPECT_FALSE(h.Holds(1));
    EXPECT_TRUE(h.Holds(9)) << "above the last stable offset";
  }
}

// KAFKA-14055.
TEST_F(TransactionCompactionTest, T2MarkersAndRecordsWithTheSameKeyDoNotSupersedeEachOther) {
  const std::string commit_key("\0\0\0\1", 4);
  Send(1, std::string(4, '\0'));
  Commit(1);
  Send(1, commit_key);
  Commit(1);
  Abort(1);
  for (int i = 0; i < 3; ++i) {
    Roll();
    Compact(1000);
  }
  for (int64_t offset = 0; offset < 5; ++offset) EXPECT_TRUE(Holds(offset)) << offset;
}

// KAFKA-13727.
TEST_F(TransactionCompactionTest, T2ACrashAtAnyWriteOfAPassChangesNoOutcome) {
  bool interrupted = true;
  for (uint64_t writes = 1; interrupted; ++writes) {
    SCOPED_TRACE(writes);
    CompactedTransactions h;
    h.settings.delete_retention_ms = 0;
    h.Open();
    h.Plain("k");
    h.Send(1);
    h.Roll();
    h.Abort(1);
    h.Send(1, "committed");
    h.Commit(1);
    h.Roll();
    h.disk.StopAfterWrites(writes);
    interrupted = !h.TryCompact(h.log->end_offset()).ok() || !h.disk.SyncDirectory("/logs").ok();
    h.Crash(writes, sim::CrashKind::kAny);
    h.disk.ClearFaults();
    h.Open();
    EXPECT_THAT(h.ConsumeBelow(2), ElementsAre(0));
    EXPECT_THAT(h.Consume(), Contains(9));
    EXPECT_TRUE(h.Holds(8) || (!h.Holds(1) && h.log->purged_offset() > 8));
    h.Roll();
    h.Compact();
    EXPECT_THAT(h.ConsumeBelow(11), ElementsAre(0, 9));
    EXPECT_FALSE(h.Holds(8));
  }
}

TEST_F(TransactionCompactionTest, B19AMarkerOutlivesItsBatchesAndEachRemovalRaisesThePurgedOffset) {
  Send(1);
  Commit(1);
  Send(1);
  Abort(1);
  Commit(1);
  Roll();
  Compact();
  Roll();
  Compact(999);
  EXPECT_TRUE(Holds(3));
  log->KeepTombstonesFrom(3);
  Compact(1);
  EXPECT_TRUE(Holds(3)) << "a follower has yet to fetch it";
  log->KeepTombstonesFrom(INT64_MAX);
  Compact();
  EXPECT_THAT(Ranges(0, 5), ElementsAre("0-0", "1-1", "4-4"));
  EXPECT_EQ(log->purged_offset(), 4);
  Plain("k");
  Roll();
  Compact();
  Compact(1000);
  EXPECT_THAT(Ranges(0, 5), ElementsAre("4-4"));
  EXPECT_EQ(log->purged_offset(), 5);
  ASSERT_TRUE(log->Retain(log->end_offset(), now += settings.producer_id_expiration_ms).ok());
  Roll();
  Compact();
  EXPECT_FALSE(Holds(4)) << "its producer has expired";
}

TEST_F(TransactionCompactionTest, ACopyThatLacksAProducersAbortedBatchesAcceptsItsNextSequence) {
  Send(1);
  Commit(1);
  Send(1);
  Abort(1);
  Roll();
  Compact();
  ASSERT_FALSE(Holds(2));
  CompactedTransactions copy;
  ASSERT_TRUE(copy.log->AppendAsFollower(Read(0), now).ok());
  EXPECT_EQ(copy.log->LastMarker(1), log->LastMarker(1));
  EXPECT_EQ(copy.Append(InTransaction(1, 0, 2)).error, ErrorCode::kNone);
}

}  // namespace
}  // namespace synod::broker::log
