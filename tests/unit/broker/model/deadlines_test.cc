#include "broker/model/deadlines.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/support/memory_ensemble.h"
#include "tests/support/test_executor.h"

namespace synod::broker {
namespace {

class DeadlinesTest : public ::testing::Test {
 protected:
  Deadlines::Id Add(int seconds) {
    return deadlines_.After(absl::Seconds(seconds), [this, seconds] {
      passed_.push_back(seconds);
      EXPECT_EQ(loop_.now(), absl::Seconds(seconds));
    });
  }
  void RunAll() {
    while (loop_.RunOne()) {
    }
  }

  sim::TestExecutor loop_;
  sim::ExecutorClock clock_{&loop_};
  Deadlines deadlines_{&clock_, &loop_};
  std::vector<int> passed_;
};

TEST_F(DeadlinesTest, PassInTheOrderOfTheirTimes) {
  for (int seconds : {30, 10, 20, 10}) Add(seconds);
  RunAll();
  EXPECT_EQ(passed_, (std::vector<int>{10, 10, 20, 30}));
}

TEST_F(DeadlinesTest, CancelledOnesDoNot) {
  const Deadlines::Id first = Add(10);
  Add(20);
  deadlines_.Cancel(first);
  deadlines_.Cancel({});
  RunAll();
  EXPECT_EQ(passed_, (std::vector<int>{20}));
  deadlines_.Cancel(first);
}

TEST_F(DeadlinesTest, ManyRequestsNeedFewTimers) {
  for (int i = 0; i < 1000; ++i) deadlines_.Cancel(Add(30));
  int timers = 0;
  while (loop_.RunOne()) ++timers;
  EXPECT_EQ(timers, 1);
}

}  // namespace
}  // namespace synod::broker
