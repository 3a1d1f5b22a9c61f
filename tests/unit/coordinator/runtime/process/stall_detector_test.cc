#include "coordinator/runtime/process/stall_detector.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <utility>

#include "coordinator/base/log.h"

namespace synod::process {
namespace {

class SteppedClock final : public Clock {
 public:
  absl::Duration Monotonic() const override { return absl::Milliseconds(ms_.load()); }
  int64_t WallMillis() const override { return 0; }
  void Step(int64_t ms) { ms_ += ms; }

 private:
  std::atomic<int64_t> ms_ = 0;
};

// Keeps the latest timer until the test fires it.
class OneTimerLoop final : public Executor {
 public:
  void Post(Task task) override { timer_ = std::move(task); }
  void PostAfter(absl::Duration /*delay*/, Task task) override { timer_ = std::move(task); }
  void Fire() { std::exchange(timer_, nullptr)(); }

 private:
  Task timer_;
};

[[noreturn]] void RunAndExit(void (*scenario)()) {
  InitLogging("info", "");
  scenario();
  spdlog::shutdown();
  _exit(0);
}

void BlockTheLoop() {
  SteppedClock clock;
  OneTimerLoop loop;
  StallTracker syncs = NewSyncTracker(&clock);
  const StallDetector detector(&loop, &clock, &syncs);
  for (const int64_t ms : {100, 499, 1300, 100}) {
    clock.Step(ms);
    loop.Fire();
  }
}

TEST(StallDetectorDeathTest, WarnsOnlyAboutALateHeartbeat) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(RunAndExit(BlockTheLoop), ::testing::ExitedWithCode(0),
              ::testing::MatchesRegex("[^\n]* warning the event loop stalled for 1300 ms;[^\n]*\n"));
}

void HangASync() {
  SteppedClock clock;
  StallTracker syncs = NewSyncTracker(&clock);
  const StallTracker::Operation hanging(&syncs);
  for (int step = 0; step < 22; ++step) {
    const StallTracker::Operation quick(&syncs);
    clock.Step(500);
    syncs.ReportHang();
  }
}

TEST(StallDetectorDeathTest, WarnsAboutAHangingSyncEveryFiveSecondsAndWhenItEnds) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(RunAndExit(HangASync), ::testing::ExitedWithCode(0),
              ::testing::MatchesRegex("[^\n]* a disk sync has been stalled for 5000 ms;[^\n]*\n"
                                      "[^\n]* a disk sync has been stalled for 10000 ms;[^\n]*\n"
                                      "[^\n]* a disk sync stalled for 11000 ms;[^\n]*\n"));
}

}  // namespace
}  // namespace synod::process
