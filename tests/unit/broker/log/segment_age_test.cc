// Batches without a timestamp, as earlier releases stored them for some producers, are as old as their write.
#include <gtest/gtest.h>

#include <string>
#include <tuple>

#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

enum class Restart { kNone, kClean, kCrash };

// The second parameter: the first batch has a timestamp.
class SegmentAge : public ::testing::TestWithParam<std::tuple<Restart, bool>> {
 protected:
  void Write(bool timestamp) {
    const std::string batch = MakeBatch(1, "v", h_.now);
    BatchHeader header = BatchHeader::Decode(batch);
    if (!timestamp) header.max_timestamp = -1;
    const std::string stored = Stamped(EncodeBatch(header, batch.substr(kBatchHeaderBytes)), h_.log->end_offset(), 1);
    h_.disk.SetWallMillis(h_.now);
    ASSERT_TRUE(h_.log->AppendAsFollower(stored, h_.now).ok());
  }
  void MaybeRestart() {
    const Restart restart = std::get<0>(GetParam());
    h_.log->WantCheckpoint();
    h_.Sync();
    if (restart == Restart::kNone) return;
    if (restart == Restart::kCrash) h_.Crash(1, sim::CrashKind::kKeepAll);
    h_.Open(restart == Restart::kClean);
  }
  int64_t StartAt(int64_t now_ms) {
    EXPECT_TRUE(h_.log->Retain(h_.log->end_offset(), now_ms).ok());
    return h_.log->start_offset();
  }

  LogHarness h_;
};

TEST_P(SegmentAge, CountsFromTheLastWrite) {
  h_.settings.retention_ms = 1000;
  h_.Open();
  Write(std::get<1>(GetParam()));
  h_.now += 900;
  Write(false);
  h_.now += 500;
  MaybeRestart();
  EXPECT_EQ(StartAt(kNow + 1900), 0);
  EXPECT_EQ(StartAt(kNow + 1901), 2);
}

TEST_P(SegmentAge, OfBatchesWithTimestampsDoesNotDependOnTheWrite) {
  h_.settings.retention_ms = 1000;
  h_.Open();
  h_.Append(MakeBatch(1, "v", kNow - 5000));
  MaybeRestart();
  EXPECT_EQ(StartAt(kNow), 1);
}

INSTANTIATE_TEST_SUITE_P(Restarts, SegmentAge,
                         ::testing::Combine(::testing::Values(Restart::kNone, Restart::kClean, Restart::kCrash),
                                            ::testing::Bool()));

}  // namespace
}  // namespace synod::broker::log
