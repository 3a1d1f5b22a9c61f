// Records that are not in memory: the loop never waits for the disk, and gets them all the same.
#include "broker/log/loop_reads.h"

#include <gtest/gtest.h>

#include "broker/log/read_error.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

class LoopReads : public ::testing::Test {
 protected:
  // Ten segments of ten batches each.
  LoopReads() {
    h_.settings.segment_bytes = 10 * static_cast<int64_t>(Value().size());
    h_.Open();
    for (int i = 0; i < 100; ++i) h_.Append(MakeBatch(1, std::string(2000, 'v'), kNow + i));
    h_.Sync();
    h_.disk.ForgetCache();
  }
  static std::string Value() { return MakeBatch(1, std::string(2000, 'v')); }

  // Asks until there is an answer, as the handlers do; counts how often something had to be loaded.
  template <typename Ask>
  auto Insist(Ask ask) {
    auto answer = ask();
    for (loads_ = 0; absl::IsUnavailable(answer.status()) && loads_ < 100; ++loads_) {
      h_.log->LoadMissing(0)();
      answer = ask();
    }
    return answer;
  }
  absl::StatusOr<size_t> Read(int64_t offset, std::string* out) {
    return h_.log->Read(offset, INT64_MAX, 3 * Value().size(), true, out);
  }

  LogHarness h_;
  int loads_ = 0;
};

TEST_F(LoopReads, AreToldWhatIsNotInMemoryAndLeaveNothingBehind) {
  std::string out = "before";
  EXPECT_TRUE(absl::IsUnavailable(Read(42, &out).status()));
  EXPECT_EQ(out, "before");
  EXPECT_EQ(h_.log->damaged_from(), -1);
}

TEST_F(LoopReads, FindItOnceItIsLoaded) {
  std::string out;
  const absl::StatusOr<size_t> got = Insist([&] { return Read(42, &out); });
  ASSERT_TRUE(got.ok()) << got.status();
  EXPECT_GT(loads_, 0);
  EXPECT_EQ(*got, 3 * Value().size());
  EXPECT_EQ(BatchHeader::Decode(out).base_offset, 42);
}

TEST_F(LoopReads, GiveWhatIsThereBeforeWhatIsNot) {
  std::string out;
  ASSERT_TRUE(Insist([&] { return Read(9, &out); }).ok());
  out.clear();
  // The next segment was forgotten again.
  h_.disk.ForgetCache();
  ASSERT_TRUE(Insist([&] { return h_.log->Read(9, 10, 1 << 20, true, &out); }).ok());
  out.clear();
  const absl::StatusOr<size_t> got = h_.log->Read(9, INT64_MAX, 1 << 20, true, &out);
  ASSERT_TRUE(got.ok()) << got.status();
  EXPECT_EQ(*got, Value().size());
}

TEST_F(LoopReads, FindTimesToo) {
  const absl::StatusOr<TimeMatch> match = Insist([&] { return h_.log->FindTime(kNow + 77, INT64_MAX); });
  ASSERT_TRUE(match.ok()) << match.status();
  EXPECT_GT(loads_, 0);
  EXPECT_EQ(match->offset, 77);
  h_.disk.ForgetCache();
  EXPECT_EQ(Insist([&] { return h_.log->FindLargestTime(55); })->offset, 54);
}

TEST_F(LoopReads, B27MeetASectorThatCannotBeReadAsAReadError) {
  std::vector<std::string> segments;
  for (const std::string& path : h_.disk.Files(h_.path)) {
    if (path.ends_with(".log")) segments.push_back(path);
  }
  ASSERT_EQ(segments.size(), 10u);
  h_.disk.BreakSector(segments[4], 100);
  std::string out;
  EXPECT_TRUE(IsReadError(Insist([&] { return Read(40, &out); }).status()));
  EXPECT_EQ(h_.log->damaged_from(), -1);
  EXPECT_EQ(h_.log->unreadable_segment().value_or(UnreadableSegment()).path, segments[4]);
}

TEST_F(LoopReads, B27AnUnreadableSegmentTakesNoRecordsAfterATruncation) {
  h_.disk.BreakSector(h_.path + "/00000000000000000040.log", 100);
  std::string out;
  ASSERT_TRUE(IsReadError(Insist([&] { return Read(40, &out); }).status()));
  h_.settings.segment_bytes = 1 << 30;
  h_.log->SetSettings(h_.settings);
  ASSERT_TRUE(h_.log->TruncateTo(50).ok());
  ASSERT_EQ(h_.Append(MakeBatch(1)).base_offset, 50);
  EXPECT_EQ(h_.log->unreadable_segment().value_or(UnreadableSegment()).end_offset, 50);
}

// Changes of the log do not ask twice.
TEST_F(LoopReads, AreNotHowALogIsCut) {
  ASSERT_TRUE(h_.log->TruncateTo(33).ok());
  EXPECT_EQ(h_.log->end_offset(), 33);
}

}  // namespace
}  // namespace synod::broker::log
