// Corruption costs only the batches that it hits. The records after them may have no other copy (B27).
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// One segment with batches of three records.
class CorruptSegment {
 public:
  explicit CorruptSegment(int64_t index_interval_bytes = 4096) {
    h_.settings.index_interval_bytes = index_interval_bytes;
    h_.Open();
  }
  void Append(const std::string& value, int64_t gap = 0) {
    const int64_t base = h_.log->end_offset() + gap;
    batches_.push_back({base, static_cast<size_t>(h_.log->size_bytes()), Stamped(MakeBatch(3, value), base, 1)});
    ASSERT_TRUE(h_.log->AppendAsFollower(batches_.back().bytes, kNow).ok());
  }
  size_t PositionOf(size_t batch) const { return batches_[batch].position; }
  // Flips one bit in each of `count` bytes.
  void Corrupt(size_t position, size_t count, int bit) {
    ASSERT_TRUE(h_.log->CloseCleanly().ok());
    for (size_t i = 0; i < count; ++i) h_.disk.FlipBit(h_.path + "/00000000000000000000.log", position + i, bit);
    h_.Open(/*clean=*/true);
  }
  // The numbers of the batches that are refused. The others must be unchanged.
  std::vector<size_t> Refused(bool backwards, int64_t offset_in_batch = 0) {
    std::vector<size_t> refused;
    for (size_t step = 0; step < batches_.size(); ++step) {
      const size_t i = backwards ? batches_.size() - 1 - step : step;
      std::string out;
      const auto read = h_.log->Read(batches_[i].base + offset_in_batch, INT64_MAX, 1, true, &out);
      if (absl::IsDataLoss(read.status()))
        refused.push_back(i);
      else
        EXPECT_TRUE(out == batches_[i].bytes) << "batch " << i << ": " << read.status();
      h_.log->CheckInvariants();
    }
    std::ranges::sort(refused);
    return refused;
  }
  PartitionLog& log() const { return *h_.log; }

 private:
  struct Batch {
    int64_t base = 0;
    size_t position = 0;
    std::string bytes;
  };
  LogHarness h_;
  std::vector<Batch> batches_;
};

using Numbers = std::vector<size_t>;

void FlipEachHeaderBit(size_t first_byte, int64_t gap) {
  for (const size_t hit : {0, 2, 5}) {
    for (size_t bit = first_byte * 8; bit < kBatchHeaderBytes * 8; ++bit) {
      CorruptSegment segment;
      for (int i = 0; i < 6; ++i) segment.Append("v", i == 0 ? 0 : gap);
      segment.Corrupt(segment.PositionOf(hit) + bit / 8, 1, static_cast<int>(bit % 8));
      ASSERT_EQ(segment.Refused(bit % 2 == 0, static_cast<int64_t>(bit % 3)), Numbers{hit}) << "bit " << bit;
      segment.Append("later");
      ASSERT_EQ(segment.Refused(/*backwards=*/true), Numbers{hit}) << "bit " << bit;
    }
  }
}

TEST(CorruptRead, B27AFlippedHeaderBitCostsOnlyItsBatch) { FlipEachHeaderBit(0, /*gap=*/0); }

TEST(CorruptRead, B27SoDoesOneAfterTheBaseOffsetInACompactedLog) { FlipEachHeaderBit(sizeof(int64_t), /*gap=*/5); }

// A stated limit: between two gaps, nothing can show that a base offset is wrong.
TEST(CorruptRead, B33ABaseOffsetThatStaysWithinRemovedOffsetsGoesUnnoticed) {
  CorruptSegment segment;
  for (int i = 0; i < 3; ++i) segment.Append("v", i == 0 ? 0 : 5);
  segment.Corrupt(segment.PositionOf(1) + 7, 1, 0);  // 8 becomes 9
  std::string out;
  ASSERT_TRUE(segment.log().Read(0, INT64_MAX, 1 << 20, true, &out).ok());
  EXPECT_EQ(BatchHeader::Decode(out.substr(segment.PositionOf(1))).base_offset, 9);
  EXPECT_EQ(BatchHeader::Decode(out.substr(segment.PositionOf(2))).base_offset, 16);
  EXPECT_EQ(segment.log().damaged_from(), -1);
}

TEST(CorruptRead, B27ABaseOffsetThatOverlapsLaterBatchesIsNotTakenForAGap) {
  for (const int64_t index_interval : {1, 1 << 20}) {
    for (const size_t max_bytes : {1, 1 << 20}) {
      CorruptSegment segment(index_interval);
      for (int i = 0; i < 12; ++i) segment.Append("v", i == 11 ? 5 : 0);
      segment.Corrupt(segment.PositionOf(1) + 7, 1, 4);  // 3 becomes 19
      std::string out;
      ASSERT_TRUE(segment.log().Read(0, INT64_MAX, max_bytes, true, &out).ok());
      EXPECT_EQ(out.size(), segment.PositionOf(1));
      EXPECT_EQ(segment.Refused(/*backwards=*/false), (Numbers{1, 2})) << "either base offset may be the wrong one";
    }
  }
}

TEST(CorruptRead, B27ALastOffsetBeyondTheLimitOfAReadIsNoticed) {
  CorruptSegment segment;
  for (int i = 0; i < 12; ++i) segment.Append("v");
  segment.Corrupt(segment.PositionOf(1) + 26, 1, 4);  // its last offset, 5, becomes 21
  std::string out;
  EXPECT_TRUE(absl::IsDataLoss(segment.log().Read(3, 12, 1, true, &out).status()));
  EXPECT_EQ(segment.log().damaged_from(), 3);
}

TEST(CorruptRead, B27AWrongSectorCostsOnlyTheBatchesInIt) {
  for (const int64_t index_interval : {1, 700, 1 << 20}) {
    for (const bool backwards : {false, true}) {
      CorruptSegment segment(index_interval);
      for (int i = 0; i < 12; ++i) segment.Append(std::string(40, 'v'));
      segment.Corrupt(segment.PositionOf(3), segment.PositionOf(7) - segment.PositionOf(3), 6);
      EXPECT_EQ(segment.Refused(backwards), (Numbers{3, 4, 5, 6})) << index_interval;
      EXPECT_EQ(segment.log().damaged_from(), 9);
    }
  }
}

TEST(CorruptRead, B27AWrongLengthThatSkipsTheRestIsNoticed) {
  for (const size_t size : {128, 130}) {  // the length then leads to the end of the file, or to just before it
    std::string value;
    while (MakeBatch(1, value).size() < size) value += 'v';
    LogHarness h;
    h.Open();
    for (int i = 0; i < 3; ++i) h.Append(MakeBatch(1, value));
    ASSERT_EQ(static_cast<size_t>(h.log->size_bytes()), 3 * size);
    const std::string last = h.Read(2);
    ASSERT_TRUE(h.log->CloseCleanly().ok());
    h.disk.FlipBit(h.path + "/00000000000000000000.log", 10, 0);
    h.Open(/*clean=*/true);
    EXPECT_EQ(h.Read(2), last);
    EXPECT_EQ(h.log->damaged_from(), 0);
  }
}

TEST(CorruptRead, B27BatchesInsideARecordAreNotTakenForTheLog) {
  CorruptSegment segment;
  segment.Append("v");
  segment.Append(Stamped(MakeBatch(1, "foreign"), 4, 1) + Stamped(MakeBatch(1, "foreign"), 5, 1));
  segment.Append("v");
  segment.Corrupt(segment.PositionOf(1) + 8, 1, 6);  // the length
  EXPECT_EQ(segment.Refused(/*backwards=*/false, 1), Numbers{1});
}

TEST(CorruptRead, B27CorruptionBelowTheStartOffsetIsNoDamage) {
  CorruptSegment segment;
  for (int i = 0; i < 4; ++i) segment.Append("v");
  ASSERT_TRUE(segment.log().RaiseStart(6).ok());
  segment.Corrupt(segment.PositionOf(1) + 8, 1, 6);
  std::string out;
  EXPECT_EQ(segment.log().Read(6, INT64_MAX, 1 << 20, true, &out).value_or(0), 2 * MakeBatch(3).size());
  ASSERT_TRUE(segment.log().TruncateTo(9).ok());
  EXPECT_EQ(segment.log().Read(6, INT64_MAX, 1 << 20, true, &out).value_or(0), MakeBatch(3).size());
  EXPECT_EQ(segment.log().damaged_from(), -1);
}

constexpr char kFlippedSegment[] = "/logs/t-0/00000000000000000000.log";

TEST(CorruptRead, B33RecoveryKeepsRealGapsWhoseCheckpointLostItsName) {
  LogHarness h;
  h.Open();
  for (const int64_t base : {0, 5, 9}) {
    ASSERT_TRUE(h.log->AppendAsFollower(Stamped(MakeBatch(1), base, 1), kNow).ok());
    h.Sync();
  }
  for (int crashes = 0; crashes < 2; ++crashes) {
    h.Crash();
    h.Open();
    EXPECT_EQ(h.Ranges(0), (std::vector<std::string>{"0-0", "5-5", "9-9"}));
  }
}

TEST(CorruptRead, B33RecoveryAcceptsNoFlippedBaseOffsetInALogWithGaps) {
  const size_t size = MakeBatch(1).size();
  for (size_t batch = 1; batch < 4; ++batch) {
    for (int bit = 0; bit < 64; ++bit) {
      LogHarness h;
      h.settings.compact = true;
      h.Open();
      for (int64_t base = 5; base < 9; ++base) {
        ASSERT_TRUE(h.log->AppendAsFollower(Stamped(MakeBatch(1), base, 1), kNow).ok());
        h.Sync();
      }
      h.Crash();
      h.disk.FlipBit(kFlippedSegment, batch * size + static_cast<size_t>(bit / 8), bit % 8);
      h.Open();
      const int64_t flipped = 5 + static_cast<int64_t>(batch);
      // No successor tells whether the last one follows a real gap.
      if (batch == 3 && h.log->end_offset() == flipped) continue;
      ASSERT_EQ(h.log->end_offset(), 9) << "bit " << bit;
      ASSERT_EQ(h.log->damage(), (std::vector<OffsetRange>{{flipped, flipped + 1}})) << "bit " << bit;
    }
  }
}

TEST(CorruptRead, B33ALengthIsCheckedInBatchesThatThisProcessWrote) {
  const size_t size = MakeBatch(1).size();
  for (int bit = 0; bit < 32; ++bit) {
    LogHarness h;
    h.Open();
    for (int i = 0; i < 5; ++i) h.Append(MakeBatch(1));
    h.Sync();
    h.disk.FlipBit(kFlippedSegment, size + 8 + static_cast<size_t>(bit / 8), bit % 8);
    ASSERT_EQ(h.Read(0).size(), size) << "bit " << bit;
  }
}

TEST(CorruptRead, B33ALookUpByTimeAnswersNoFlippedOffsetOrEpoch) {
  const size_t size = MakeBatch(1).size();
  for (int bit = 0; bit < 128; ++bit) {
    LogHarness h;
    h.Open();
    for (int i = 0; i < 5; ++i) h.Append(MakeBatch(1, "v", kNow + i));
    ASSERT_TRUE(h.log->CloseCleanly().ok());
    h.disk.FlipBit(kFlippedSegment, 2 * size + static_cast<size_t>(bit / 8), bit % 8);
    h.Open(/*clean=*/true);
    ASSERT_TRUE(absl::IsDataLoss(h.log->FindTime(kNow + 2, 5).status())) << "bit " << bit;
  }
}

}  // namespace
}  // namespace synod::broker::log
