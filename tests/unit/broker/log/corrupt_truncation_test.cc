// A truncation finds its place by the batch headers before it, which may be corrupt (B28).
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "broker/log/read_error.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// Truncates seven batches of three records to four, and then repairs the log as a follower does. Counts the refusals.
void TruncateWithFlippedBit(bool gaps, size_t byte, int bit, int* refusals) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 6; ++i) h.Append(MakeBatch(3));
  ASSERT_TRUE(h.log->AppendAsFollower(Stamped(MakeBatch(3), gaps ? 100 : 18, 1), kNow).ok());
  const std::string kept = h.Read(0, 12);
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.disk.FlipBit(h.path + "/00000000000000000000.log", byte, bit);
  h.Open(/*clean=*/true);

  const absl::Status status = h.log->TruncateTo(12);
  if (status.ok()) {
    ASSERT_EQ(h.log->end_offset(), 12);
    ASSERT_EQ(static_cast<size_t>(h.log->size_bytes()), kept.size());
    return;
  }
  ++*refusals;
  ASSERT_TRUE(IsReadError(status)) << status;
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Crash();
  h.Open();
  ASSERT_EQ(h.log->end_offset(), gaps ? 103 : 21);
  ASSERT_EQ(static_cast<size_t>(h.log->damaged_from()), byte / (kept.size() / 4) * 3);
  ASSERT_TRUE(h.log->TruncateTo(h.log->damaged_from()).ok());
  ASSERT_TRUE(h.log->AppendAsFollower(kept.substr(h.Read(0).size()), kNow).ok());
  ASSERT_EQ(h.log->damaged_from(), -1);
  ASSERT_EQ(h.Read(0), kept);
}

void TruncateWithEachHeaderBitFlipped(bool gaps) {
  int refusals = 0;
  for (size_t batch = 0; batch < 5; ++batch) {
    for (size_t bit = 0; bit < kBatchHeaderBytes * 8; ++bit) {
      const size_t byte = batch * MakeBatch(3).size() + bit / 8;
      ASSERT_NO_FATAL_FAILURE(TruncateWithFlippedBit(gaps, byte, static_cast<int>(bit % 8), &refusals))
          << "batch " << batch << ", bit " << bit;
    }
  }
  EXPECT_GE(refusals, 4 * 64) << "at least for each bit of a base offset that is to stay";
}

TEST(CorruptTruncation, B28RemovesWhatWasAskedOrReportsTheDamage) { TruncateWithEachHeaderBitFlipped(/*gaps=*/false); }

TEST(CorruptTruncation, B28DoesNotTakeAWrongBaseOffsetForAGap) { TruncateWithEachHeaderBitFlipped(/*gaps=*/true); }

}  // namespace
}  // namespace synod::broker::log
