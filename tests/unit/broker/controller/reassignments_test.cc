// Rule B21: when the controller completes a reassignment, and what it logs while one waits.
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

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Broker 6 is the controller, and has no replica.
class ReassignmentWait : public ::testing::Test {
 protected:
  void Create(const std::vector<int>& replicas, const std::vector<int>& dead) {
    cluster_.Start(6);
    Settle();
    cluster_.Start({1, 2, 3, 4, 5});
    Settle();
    cluster_.CreateTopic("t", {replicas});
    Settle();
    for (const int id : dead) cluster_.Kill(id);
    Settle();
  }
  void Move(const std::vector<int>& adding, const std::vector<int>& removing) {
    cluster_.ChangeTopic("t", [&](cluster::TopicInfo* topic) {
      cluster::PartitionInfo& partition = topic->partitions[0];
      for (const int id : adding) {
        partition.replicas.emplace_back(id);
        partition.adding.emplace_back(id);
      }
      for (const int id : removing) partition.removing.emplace_back(id);
    });
    Settle();
  }
  void SetMinInsync(const std::string& value, const std::string& path = cluster::TopicConfigPath("t")) {
    cluster::Write write = cluster::Write::Put(path, cluster::EncodeConfig({{"min.insync.replicas", value}}));
    write.make_parents = true;
    cluster_.ensemble.Commit({write});
    Settle();
  }
  void Restart(int id) {
    cluster_.Start(id);
    Settle();
  }
  void Settle() { cluster_.RunFor(absl::Seconds(2)); }
  std::string Assigned() {
    const cluster::PartitionInfo& partition = *cluster_.broker(6).image.partition({"t", 0});
    return partition.adding.empty() && partition.removing.empty() ? ToString(partition.replicas) : "moving";
  }
  std::vector<std::string> Reasons() { return log_.With("reassignment is waiting"); }

  LoggedLines log_;
  SmallCluster cluster_;
};

TEST_F(ReassignmentWait, B21KeepsAnInSyncReplicaThatWritesNeed) {
  Create({1, 2, 3}, /*dead=*/{2, 3});
  Move({4}, {1});
  EXPECT_EQ(Assigned(), "moving");
  cluster_.Kill(5);  // the controller looks again, and must not repeat itself
  Settle();
  EXPECT_THAT(Reasons(), ElementsAre(HasSubstr("min.insync.replicas=2, because replicas [2,3] are not in sync")));
  Restart(2);
  EXPECT_EQ(Assigned(), "[2,3,4]");
}

TEST_F(ReassignmentWait, EndsWhenTheTopicsMinimumIsLowered) {
  Create({1, 2, 3}, /*dead=*/{3});
  SetMinInsync("3");
  Move({4}, {1});
  EXPECT_EQ(Assigned(), "moving");
  SetMinInsync("2");
  EXPECT_EQ(Assigned(), "[2,3,4]");
}

TEST_F(ReassignmentWait, EndsWhenTheBrokersMinimumIsLowered) {
  Create({1, 2, 3}, /*dead=*/{2, 3});
  Move({4}, {1});
  EXPECT_EQ(Assigned(), "moving");
  SetMinInsync("1", "/config/brokers/<default>");
  EXPECT_EQ(Assigned(), "[2,3,4]");
}

TEST_F(ReassignmentWait, EndsWhenADeadReplicaIsReplacedToo) {
  Create({1, 2, 3}, /*dead=*/{2, 3});
  Move({4}, {1});
  EXPECT_EQ(Assigned(), "moving");
  Move({5}, {2});
  EXPECT_EQ(Assigned(), "[3,4,5]");
}

TEST_F(ReassignmentWait, ADeadBrokerIsReplacedEvenBelowTheMinimum) {
  Create({1, 2, 3}, /*dead=*/{2, 3});
  SetMinInsync("3");
  Move({4}, {3});
  EXPECT_EQ(Assigned(), "[1,2,4]");
  EXPECT_THAT(Reasons(), IsEmpty());
}

TEST_F(ReassignmentWait, B21AHigherFactorDoesNotRaiseTheMinimumAboveTheIsr) {
  Create({1, 2}, /*dead=*/{2});
  SetMinInsync("3");
  Move({3}, {});
  EXPECT_EQ(Assigned(), "moving");
  Restart(2);
  EXPECT_EQ(Assigned(), "[1,2,3]");
}

TEST_F(ReassignmentWait, ALowerFactorNeedsAllItsReplicasButMayBeBelowTheSetting) {
  Create({1, 2, 3}, /*dead=*/{2});
  SetMinInsync("3");
  Move({}, {3});
  EXPECT_EQ(Assigned(), "moving");
  EXPECT_THAT(Reasons(), ElementsAre(HasSubstr("lowers the replication factor, and replicas [2] are not in sync")));
  Restart(2);
  EXPECT_EQ(Assigned(), "[1,2]");
}

TEST_F(ReassignmentWait, NamesANewReplicaThatIsDown) {
  Create({1, 2, 3}, /*dead=*/{5});
  Move({4, 5}, {1, 2});
  EXPECT_EQ(Assigned(), "moving");
  EXPECT_THAT(Reasons(), ElementsAre(HasSubstr("new replicas [5] are offline")));
}

TEST(CancelledMove, B21TheNextControllerBeginsTheEpochOfACancelledMove) {
  const BrokerId one(1), two(2), three(3);
  SmallCluster cluster;
  cluster.Start(4);
  cluster.RunFor(absl::Seconds(1));
  cluster.Start({1, 2, 3});
  cluster.CreateTopic("t", {{1, 2}});
  cluster.RunFor(absl::Seconds(1));
  cluster.catch_up = absl::ZeroDuration();
  cluster.ChangeTopic("t", [&](cluster::TopicInfo* topic) {
    topic->partitions[0] = {{one, two, three}, {three}, {}, {}};
  });
  cluster.RunFor(absl::Seconds(1));
  cluster.Kill(4);
  cluster.ChangeTopic("t", [&](cluster::TopicInfo* topic) { topic->partitions[0] = {{one, two}, {}, {}, {}}; });
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.StateText({"t", 0}), "1/1[1,2]");
}

}  // namespace
}  // namespace synod::broker::controller
