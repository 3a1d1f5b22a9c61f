// What an operator can read in the controller's log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/unit/broker/controller/small_cluster.h"
#include "tests/unit/broker/model/logged_lines.h"

namespace synod::broker::controller {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

// Broker 3 is the controller.
class ControllerLog : public ::testing::Test {
 protected:
  ControllerLog() {
    cluster_.options.leader_rebalance_interval = absl::Seconds(10);
    cluster_.Start(3);
    Settle();
    cluster_.Start({1, 2});
    Settle();
  }
  void Settle() { cluster_.RunFor(absl::Seconds(1)); }
  void CreateTopic(const std::vector<std::vector<int>>& replicas) {
    cluster_.CreateTopic("t", replicas);
    Settle();
  }

  LoggedLines log_;
  SmallCluster cluster_;
};

TEST_F(ControllerLog, ShowsElectionsAndResignations) {
  cluster_.broker(3).client->Cut();
  cluster_.RunFor(absl::Seconds(5));
  EXPECT_THAT(log_.With("elected controller"), ElementsAre(HasSubstr("epoch 1"), HasSubstr("epoch 2")));
  EXPECT_THAT(log_.With("resigned"),
              ElementsAre("info resigned as controller of epoch 1: the session with the ensemble was lost"));
}

TEST_F(ControllerLog, ShowsEachLeaderChangeWithItsCause) {
  CreateTopic({{1, 2, 3}, {2, 1, 3}});
  cluster_.Kill(1);
  Settle();
  EXPECT_THAT(log_.With("(broker 1 lost)"),
              ElementsAre("info t-0: leader changed (broker 1 lost): leader 1 -> 2, leader epoch 1, ISR [2,3]",
                          StartsWith("info t-1: ISR shrank (broker 1 lost): removed replica 1")));
  cluster_.Start(1);
  cluster_.RunFor(absl::Seconds(11));
  EXPECT_THAT(log_.With("preferred"), ElementsAre(HasSubstr("t-0: leader changed (preferred leader election)")));
  cluster_.Leave(2);
  Settle();
  EXPECT_THAT(log_.With("t-1: leader changed"), ElementsAre(HasSubstr("(controlled shutdown of broker 2)")));
  cluster_.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0].removing = {BrokerId(1), BrokerId(2)};
  });
  Settle();
  EXPECT_THAT(log_.With("reassignment"), ElementsAre("info t-0: reassignment completed: replicas [3]",
                                                     HasSubstr("t-0: leader changed (reassignment): leader 1 -> 3")));
  EXPECT_THAT(log_.With("warning"), IsEmpty());
}

TEST_F(ControllerLog, SummarizesALargeFailover) {
  CreateTopic(std::vector<std::vector<int>>(100, {1, 2}));
  cluster_.Kill(1);
  cluster_.RunFor(absl::Seconds(15));
  const std::vector<std::string> lines = log_.With("leader changed (broker 1 lost)");
  ASSERT_THAT(lines, SizeIs(EventLog::kBurst + 1));
  EXPECT_THAT(lines.back(), StartsWith("info leader changed (broker 1 lost): 80 more, for example t-20, t-21, t-22 "));
}

TEST_F(ControllerLog, NamesEveryUncleanElection) {
  cluster_.catch_up = absl::ZeroDuration();
  CreateTopic(std::vector<std::vector<int>>(30, {1, 2}));
  for (int i = 0; i < 30; ++i) cluster_.ChangeIsr({"t", i}, {1});
  cluster_.Kill(1);
  Settle();
  EXPECT_THAT(log_.With("t-0: offline"), ElementsAre(AllOf(StartsWith("warning"), HasSubstr("(broker 1 lost)"))));
  EXPECT_THAT(log_.With("unclean"), IsEmpty());
  cluster_.ensemble.Commit({cluster::Write::Set(
      cluster::TopicConfigPath("t"), cluster::EncodeConfig({{"unclean.leader.election.enable", "true"}}), -1)});
  Settle();
  for (int i = 0; i < 30; ++i) {
    EXPECT_THAT(log_.With(" t-" + std::to_string(i) + " (broker 2)"),
                ElementsAre(StartsWith("warning starting unclean leader elections")));
  }
}

}  // namespace
}  // namespace synod::broker::controller
