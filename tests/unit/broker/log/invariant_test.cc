// A broken invariant is an error that changes no file, and a damaged file never causes one.
#include "broker/log/invariant.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/log/log_state.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

TEST(LogInvariants, AnAppendInAnOlderLeaderEpochWritesNothing) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(1), 5);
  const uint64_t writes = h.disk.writes();
  const absl::Status status = h.log->AppendAsLeader(MakeBatch(1), LeaderEpoch(4), kNow).status();
  EXPECT_TRUE(IsBrokenInvariant(status));
  EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr("leader epoch 4 after 5"));
  EXPECT_EQ(h.disk.writes(), writes);
}

TEST(LogInvariants, NothingOfTheStateLiesBeyondTheEnd) {
  using Change = void (*)(LogState*);
  LogState sound;
  sound.end_offset = 10;
  ASSERT_EQ(sound.Verify(), absl::OkStatus());
  for (const Change change : std::initializer_list<Change>{
           [](LogState* state) { state->start_offset = -1; }, [](LogState* state) { state->start_offset = 11; },
           [](LogState* state) { state->cleaned_offset = 11; },
           [](LogState* state) { state->segments.push_back({.base_offset = 11}); },
           [](LogState* state) { state->epochs.Begin(LeaderEpoch(1), 11); }}) {
    LogState state = sound;
    change(&state);
    EXPECT_TRUE(IsBrokenInvariant(state.Verify()));
    EXPECT_TRUE(absl::IsDataLoss(LogState::Decode(state.Encode()).status())) << "in a file it is damage";
  }
}

// No checksum covers a base offset.
class DamagedBaseOffsetTest : public ::testing::Test {
 protected:
  // Batches of one record each, all in the checkpoint. The one at offset 1 then claims to be at 257.
  void WriteAndDamage(int32_t batches) {
    h_.settings.index_interval_bytes = 1;
    h_.Open();
    for (int32_t i = 0; i < batches; ++i) h_.Append(MakeBatch(1, "v", kNow, From(7, 0, i)));
    ASSERT_TRUE(h_.log->CloseCleanly().ok());
    h_.log.reset();
    h_.disk.FlipBit(segment_, batch_bytes_ + 6, 0);
  }
  LogHarness h_;
  const std::string segment_ = h_.path + "/" + Segment().LogName();
  const size_t batch_bytes_ = MakeBatch(1).size();
};

TEST_F(DamagedBaseOffsetTest, AShortenedSegmentIsDamagedFromThereOn) {
  WriteAndDamage(3);
  h_.disk.Put(segment_, h_.disk.Contents(segment_).substr(0, 2 * batch_bytes_));
  h_.Open();
  EXPECT_EQ(h_.log->end_offset(), 3);
  EXPECT_EQ(h_.log->damage(), (std::vector<OffsetRange>{{1, 3}}));
}

TEST_F(DamagedBaseOffsetTest, ARetryIsNotAcknowledgedWithIt) {
  WriteAndDamage(10);
  h_.Open(/*clean=*/true);
  // All batches that the log remembers of the producer go, so it searches the file for earlier ones.
  ASSERT_TRUE(h_.log->TruncateTo(4).ok());
  EXPECT_EQ(h_.Append(MakeBatch(1, "v", kNow, From(7, 0, 1))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h_.Append(MakeBatch(1, "v", kNow, From(7, 0, 3))).base_offset, 3);
}

}  // namespace
}  // namespace synod::broker::log
