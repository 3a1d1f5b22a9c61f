#include <gtest/gtest.h>

#include "tests/unit/broker/controller/small_cluster.h"

namespace synod::broker::controller {
namespace {

TEST(LeaderBalance, B7RepeatedSessionLossesDoNotPostponeThePreferredLeader) {
  SmallCluster cluster;
  cluster.options.leader_rebalance_interval = absl::Seconds(10);
  cluster.Start({1, 2});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(1);
  cluster.RunFor(absl::Seconds(1));
  cluster.Start(1);
  for (int losses = 1; losses <= 3; ++losses) {
    ASSERT_EQ(cluster.ActingController(), 2);
    EXPECT_EQ(cluster.State({"t", 0})->leader, BrokerId(2));
    cluster.broker(2).controller->OnSessionLost();
    cluster.broker(2).controller->OnSessionBack();
    cluster.RunFor(absl::Milliseconds(3500));
  }
  EXPECT_EQ(cluster.State({"t", 0})->leader, BrokerId(1));
}

}  // namespace
}  // namespace synod::broker::controller
