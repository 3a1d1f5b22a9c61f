// A lookup by time finds the records of batches that release e9708d2 stored without max_timestamp.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// The parameter: how many of the batches, from the first on, have no max_timestamp.
class UntimedLookup : public ::testing::TestWithParam<int> {};

TEST_P(UntimedLookup, FindsEveryRecord) {
  constexpr int kBatches = 40;
  LogHarness h;
  h.settings.segment_bytes = 1000;
  h.settings.index_interval_bytes = 150;
  h.Open();
  for (int i = 0; i < kBatches; ++i) {
    const std::string batch = MakeBatch(3, "v", kNow + int64_t{10} * i);
    BatchHeader header = BatchHeader::Decode(batch);
    if (i < GetParam()) header.max_timestamp = -1;
    const std::string stored = Stamped(EncodeBatch(header, batch.substr(kBatchHeaderBytes)), h.log->end_offset(), 1);
    ASSERT_TRUE(h.log->AppendAsFollower(stored, h.now).ok());
  }
  for (int64_t since = -1; since <= int64_t{10} * kBatches; ++since) {
    int64_t expected = 0;
    while (expected < h.log->end_offset() && expected / 3 * 10 + expected % 3 < since) ++expected;
    const absl::StatusOr<TimeMatch> match = h.log->FindTime(kNow + since, h.log->end_offset());
    ASSERT_TRUE(match.ok()) << match.status();
    ASSERT_EQ(match->offset, expected == h.log->end_offset() ? -1 : expected) << since;
  }
}

INSTANTIATE_TEST_SUITE_P(UpgradedAfter, UntimedLookup, ::testing::Values(0, 1, 7, 10, 25, 40));

}  // namespace
}  // namespace synod::broker::log
