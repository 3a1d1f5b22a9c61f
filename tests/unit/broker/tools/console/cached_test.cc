// Answers that several threads share.
#include "broker/tools/console/cached.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/support/on_threads.h"

namespace synod::console::topics {
namespace {

constexpr std::chrono::hours kNeverStale{1};

TEST(Cached, ThreadsShareOneLoad) {
  Cached<int> cached;
  int loads = 0;
  testing::OnThreads(4, [&](int) { EXPECT_EQ(*cached.Get([&] { return ++loads; }, kNeverStale).value(), 1); });
  EXPECT_EQ(loads, 1);
}

TEST(Cached, AnErrorIsKeptUntilItIsStale) {
  Cached<int> cached;
  const absl::Status failure = absl::UnavailableError("no broker");
  EXPECT_EQ(cached.Get([&] { return absl::StatusOr<int>(failure); }).status(), failure);
  EXPECT_EQ(cached.Get([] { return 1; }, kNeverStale).status(), failure);
  EXPECT_EQ(*cached.Get([] { return 2; }, -kNeverStale).value(), 2);
}

TEST(CachedByName, EachNameHasItsValueWhileOtherThreadsEvictIt) {
  CachedByName<std::string> cached;
  testing::OnThreads(4, [&](int thread) {
    for (int i = 0; i < 200; ++i) {
      const std::string name = std::to_string((i + thread) % 40);
      EXPECT_EQ(*cached.Get(name, [&] { return "of " + name; }).value(), "of " + name);
    }
  });
}

}  // namespace
}  // namespace synod::console::topics
