// B47: a flipped bit after the checkpoint is corruption, and costs no later batch.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/model/transaction_marker.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

constexpr char kOnlySegment[] = "/logs/t-0/00000000000000000000.log";

// Three synced batches of two records, and no checkpoint.
void WriteAndCrash(LogHarness* h, const std::string& batch) {
  h->Open();
  for (int i = 0; i < 3; ++i) h->Append(batch);
  h->Sync();
  h->Crash();
}

void ExpectEveryBitIsFound(const std::string& batch, size_t step) {
  for (size_t bit = 0; bit < 8 * batch.size(); bit += bit < 8 * kBatchHeaderBytes ? 1 : step) {
    LogHarness h;
    WriteAndCrash(&h, batch);
    h.disk.FlipBit(kOnlySegment, batch.size() + bit / 8, static_cast<int>(bit % 8));
    h.Open();
    ASSERT_EQ(h.log->end_offset(), 6) << "bit " << bit;
    ASSERT_EQ(h.log->damage(), (std::vector<OffsetRange>{{2, 4}})) << "bit " << bit;
    ASSERT_FALSE(h.log->end_in_doubt()) << "bit " << bit;
  }
}

TEST(TailDamage, AnyBitOfABatchIsFound) { ExpectEveryBitIsFound(MakeBatch(2), 1); }

TEST(TailDamage, AnEpochThatCannotBeToldIsNotGuessed) {
  // Both flips give the epochs 0, 1, 0, 1.
  for (const int second_epoch : {0, 1}) {
    LogHarness h;
    h.Open();
    const std::string batch = MakeBatch(1);
    for (const int epoch : {0, second_epoch, second_epoch, 1}) h.Append(batch, epoch);
    h.Sync();
    h.Crash();
    h.disk.FlipBit(kOnlySegment, static_cast<size_t>(1 + second_epoch) * batch.size() + 15, 0);
    h.Open();
    EXPECT_EQ(h.log->end_offset(), 1);
    EXPECT_TRUE(h.log->end_in_doubt());
  }
}

TEST(TailDamage, SectorsOfZerosInARecordDoNotMakeItLookTorn) {
  ExpectEveryBitIsFound(MakeBatch(2, std::string(1500, '\0')), 61);
}

TEST(TailDamage, ARetryOfADamagedBatchIsNotAcknowledged) {
  const std::string batch =
      BatchBuilder({.producer_id = 7, .producer_epoch = 0, .base_sequence = 0}).Add("k", "v", kNow).Build();
  LogHarness h;
  h.Open();
  h.Append(batch);
  h.Sync();
  h.Crash();
  h.disk.FlipBit(kOnlySegment, batch.size() - 2, 0);
  h.Open();
  EXPECT_EQ(h.Append(batch).error, ErrorCode::kKafkaStorageError);
}

// Otherwise two replicas that lose different markers both give up the intact records of a transaction that spans them.
TEST(TailDamage, AFlippedBitInAMarkerCostsNoRecordOfItsTransaction) {
  const std::string batch =
      BatchBuilder(
          {.attributes = BatchHeader::kTransactional, .producer_id = 7, .producer_epoch = 0, .base_sequence = 0})
          .Add("k", "v", kNow)
          .Build();
  const auto damage_after = [&batch](const std::vector<size_t>& bits) {
    LogHarness h;
    h.Open();
    h.Append(batch);
    EXPECT_TRUE(h.log->AppendMarker({7, 0, /*commit=*/false, 1}, LeaderEpoch(1), kNow).ok());
    h.Append(MakeBatch(1));
    h.Sync();
    h.Crash();
    for (const size_t bit : bits) h.disk.FlipBit(kOnlySegment, batch.size() + bit / 8, static_cast<int>(bit % 8));
    h.Open();
    EXPECT_EQ(h.log->AbortedTransactions(0, 3).size(), bits.size() == 1 ? 1U : 0U);
    return h.log->damage();
  };
  for (size_t bit = 0; bit < 8 * EncodeMarker({}, 0).size(); ++bit)
    ASSERT_EQ(damage_after({bit}), (std::vector<OffsetRange>{{1, 2}})) << "bit " << bit;
  EXPECT_EQ(damage_after({550, 570}), (std::vector<OffsetRange>{{0, 2}}));
}

// Only the journal can tell a later leader epoch.
TEST(TailDamage, AFlippedBitInTheLastBatchIsNeverTakenForATornWrite) {
  const std::string batch = MakeBatch(2);
  for (size_t bit = 0; bit < 8 * batch.size(); ++bit) {
    LogHarness h;
    WriteAndCrash(&h, batch);
    h.disk.FlipBit(kOnlySegment, 2 * batch.size() + bit / 8, static_cast<int>(bit % 8));
    h.Open();
    ASSERT_TRUE(h.log->damaged_from() == 4 || h.log->last_epoch() > h.log->EpochAt(0)) << "bit " << bit;
  }
}

TEST(TailDamage, NoCrashLeavesALogThatWasTruncatedInDoubtWithoutTheDoubt) {
  for (const int64_t offset : {0, 25}) {
    bool finished = false;
    for (uint64_t writes = 0; !finished; ++writes) {
      LogHarness h;
      h.settings.segment_bytes = 1000;
      h.Open();
      for (int i = 0; i < 50; ++i) h.Append(MakeBatch(1));
      h.Sync();
      h.disk.StopAfterWrites(writes);
      finished = h.log->TruncateInDoubt(offset).ok();
      h.Crash(writes, sim::CrashKind::kKeepAll);
      h.Open();
      ASSERT_TRUE(!finished || h.log->end_offset() == offset);
      ASSERT_TRUE(h.log->end_offset() == 50 || h.log->end_in_doubt()) << offset << ", " << writes << " writes";
    }
  }
}

}  // namespace
}  // namespace synod::broker::log
