#include "coordinator/runtime/auth/runner.h"

#include <gtest/gtest.h>

#include "absl/synchronization/notification.h"

namespace synod::auth {
namespace {

// Waits for `release` on the message "wait", and fails on "fail".
struct ScriptedExchange final : Exchange {
  Step Next(std::string_view message) override {
    if (message == "wait") {
      started.Notify();
      release.WaitForNotification();
    }
    return {.state = message == "fail" ? Step::State::kFailed : Step::State::kContinue};
  }
  absl::Notification started, release;
};

TEST(Runner, BoundsItsQueueAndSkipsDroppedExchanges) {  // A9, A12
  auto exchange = std::make_shared<ScriptedExchange>();
  absl::Notification last;
  Runner runner({.threads = 1, .queue_max = 3, .failure_delay = absl::Hours(1)});
  const auto never = [](const Step&) { ADD_FAILURE(); };
  ASSERT_TRUE(runner.Run(exchange, "wait", [](const Step&) {}));
  exchange->started.WaitForNotification();
  EXPECT_TRUE(runner.Run(std::make_shared<ScriptedExchange>(), "", never));
  EXPECT_TRUE(runner.Run(exchange, "fail", never));  // its delay does not occupy the only worker
  EXPECT_TRUE(runner.Run(exchange, "", [&](const Step&) { last.Notify(); }));
  EXPECT_FALSE(runner.Run(exchange, "", never));
  exchange->release.Notify();
  last.WaitForNotification();
}

TEST(Runner, DelaysAFailure) {  // A12
  auto exchange = std::make_shared<ScriptedExchange>();
  absl::Notification done;
  Runner runner({.failure_delay = absl::Milliseconds(30)});
  const auto start = std::chrono::steady_clock::now();
  ASSERT_TRUE(runner.Run(exchange, "fail", [&](const Step&) { done.Notify(); }));
  done.WaitForNotification();
  EXPECT_TRUE(std::chrono::steady_clock::now() - start >= std::chrono::milliseconds(30));
}

}  // namespace
}  // namespace synod::auth
