#include "coordinator/server/log_syncs.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <ctime>
#include <functional>
#include <future>
#include <thread>
#include <utility>
#include <vector>

namespace synod::server {
namespace {

class SteppedSyncClock final : public Clock {
 public:
  absl::Duration Monotonic() const override { return absl::Microseconds(microseconds.load()); }
  int64_t WallMillis() const override { return 0; }

  std::atomic<int64_t> microseconds = 0;
};

class LogSyncsTest : public ::testing::Test {
 protected:
  // Runs one sync after `before`, and returns whether the loop's thread ran it.
  bool SyncsOnLoopThread(const std::function<absl::Status()>& work, const std::function<void()>& before) {
    std::thread::id ran_on;
    loop_.Post([&] {
      before();
      syncs_.Run(
          [&] {
            ran_on = std::this_thread::get_id();
            return work();
          },
          [&](absl::Status status) {
            status_ = std::move(status);
            loop_.Stop();
          });
    });
    loop_.Run();
    loop_.context().restart();
    return ran_on == std::this_thread::get_id();
  }
  bool SyncsOnLoopThreadAfterAPause(const std::function<absl::Status()>& work = absl::OkStatus) {
    return SyncsOnLoopThread(work, [this] { clock_.microseconds += 3'600'000'000; });
  }
  void SetUp() override { ASSERT_FALSE(SyncsOnLoopThreadAfterAPause()) << "nothing is known of the disk yet"; }

  process::Loop loop_;
  SteppedSyncClock clock_;
  std::vector<absl::Duration> times_;
  absl::Status status_;
  LogSyncs syncs_{&loop_, &clock_, [this](absl::Duration took) { times_.push_back(took); }, nullptr};
};

TEST_F(LogSyncsTest, AQuietLoopSyncsAFastDiskItself) {
  EXPECT_TRUE(SyncsOnLoopThreadAfterAPause([] { return absl::DataLossError("bad sector"); }));
  EXPECT_EQ(status_, absl::DataLossError("bad sector"));
}

TEST_F(LogSyncsTest, AHangingSyncDoesNotStallTheLoopAndTheNextOneUsesTheSyncThread) {
  std::promise<void> loop_ran;
  EXPECT_TRUE(SyncsOnLoopThreadAfterAPause([&] {
    loop_.Post([&] { loop_ran.set_value(); });
    loop_ran.get_future().wait();
    clock_.microseconds += 5'000'000;
    return absl::OkStatus();
  }));
  EXPECT_EQ(times_.back(), absl::Seconds(5));
  EXPECT_FALSE(SyncsOnLoopThreadAfterAPause());
}

TEST_F(LogSyncsTest, ABusyLoopUsesTheSyncThread) {
  const auto compute = [] {
    const auto milliseconds = [] {
      timespec time{};
      clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
      return absl::ToInt64Milliseconds(absl::DurationFromTimespec(time));
    };
    for (const int64_t until = milliseconds() + 3; milliseconds() < until;) continue;
  };
  EXPECT_FALSE(SyncsOnLoopThread(absl::OkStatus, compute));
}

}  // namespace
}  // namespace synod::server
