// Works run side by side on the pool's threads, and their round ends on the loop.
#include "coordinator/runtime/files/sync_pool.h"

#include <gtest/gtest.h>

#include <latch>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/test_executor.h"

namespace synod::storage {
namespace {

TEST(SyncPool, ARoundEndsOnTheLoopAfterAllItsWorksAndWithTheirError) {
  constexpr int kWorks = 4;
  sim::TestExecutor loop;
  std::latch all_running(kWorks);
  std::vector<int> runs(kWorks);
  SyncPool pool(&loop, nullptr, kWorks);
  std::vector<absl::AnyInvocable<absl::Status()>> works;
  works.reserve(kWorks);
  for (int i = 0; i < kWorks; ++i) {
    works.emplace_back([&all_running, &runs, i] {
      all_running.arrive_and_wait();
      ++runs[i];
      return i == 2 ? absl::DataLossError("the disk failed") : absl::OkStatus();
    });
  }
  std::optional<absl::Status> result;
  pool.RunAll(std::move(works), [&result, loop_thread = std::this_thread::get_id()](absl::Status status) {
    EXPECT_EQ(std::this_thread::get_id(), loop_thread);
    result = std::move(status);
  });
  ASSERT_TRUE(loop.RunUntil([&] { return result.has_value(); }));
  EXPECT_EQ(*result, absl::DataLossError("the disk failed"));
  EXPECT_EQ(runs, std::vector<int>(kWorks, 1));
}

}  // namespace
}  // namespace synod::storage
