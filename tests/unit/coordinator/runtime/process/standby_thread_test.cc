#include "coordinator/runtime/process/standby_thread.h"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>

namespace synod::process {
namespace {

std::unique_ptr<StandbyThread> StartStandby(Loop* loop, absl::Duration delay) {
  return StandbyThread::Start(loop, delay).value();
}

TEST(StandbyThread, AQuickCallRunsOnTheLoopsThreadAfterTheOutputIsFlushed) {
  Loop loop;
  const auto standby = StartStandby(&loop, absl::Hours(1));
  std::string order;
  std::thread::id caller;
  loop.Post([&] {
    standby->RunAfterIteration(
        [&] {
          caller = std::this_thread::get_id();
          order += "call ";
        },
        [&] {
          EXPECT_TRUE(standby->available());
          order += "done";
          loop.Stop();
        });
    EXPECT_FALSE(standby->available());
    loop.AtEndOfTurn([&] { order += "flush "; });
  });
  loop.Run();
  EXPECT_EQ(order, "flush call done");
  EXPECT_EQ(caller, std::this_thread::get_id());
}

TEST(StandbyThread, TheLoopRunsDuringACallThatHangsAndThenReturnsToItsThread) {
  Loop loop;
  const auto standby = StartStandby(&loop, absl::Milliseconds(1));
  std::promise<void> released;
  std::thread::id during, after;
  const auto call = [&] {
    loop.Post([&] {
      during = std::this_thread::get_id();
      loop.PostAfter(absl::Milliseconds(1), [&] { loop.AtEndOfTurn([&] { released.set_value(); }); });
    });
    released.get_future().wait();
  };
  loop.Post([&] {
    standby->RunAfterIteration(call, [&] {
      after = std::this_thread::get_id();
      loop.Stop();
    });
  });
  loop.Run();
  EXPECT_NE(during, std::this_thread::get_id());
  EXPECT_EQ(after, std::this_thread::get_id());
}

TEST(StandbyThread, NothingRunsAfterAStopDuringTheCall) {
  Loop loop;
  const auto standby = StartStandby(&loop, absl::Milliseconds(1));
  std::promise<void> stopped;
  bool done = false;
  const auto call = [&] {
    loop.Post([&] {
      loop.Stop();
      stopped.set_value();
    });
    stopped.get_future().wait();
  };
  loop.Post([&] { standby->RunAfterIteration(call, [&] { done = true; }); });
  loop.Run();
  EXPECT_FALSE(done);
}

// The calls end at about the time at which the standby wakes. The thread sanitizer watches `tasks`.
TEST(StandbyThread, TheLoopNeverRunsOnTwoThreadsAtOnce) {
  constexpr int kCalls = 2000;
  Loop loop;
  const auto standby = StartStandby(&loop, absl::Microseconds(5));
  int calls = 0, tasks = 0;
  std::function<void()> next = [&] {
    if (calls++ == kCalls) return loop.Post([&] { loop.Stop(); });
    ++tasks;
    const auto call = [&, yields = calls % 40] {
      loop.Post([&] { ++tasks; });
      for (int i = 0; i < yields; ++i) std::this_thread::yield();
    };
    standby->RunAfterIteration(call, next);
  };
  loop.Post(next);
  loop.Run();
  EXPECT_EQ(tasks, 2 * kCalls);
}

}  // namespace
}  // namespace synod::process
