// B41: the controller's part of a planned change of the leader.
#include "broker/controller/handover.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/unit/broker/controller/small_cluster.h"

namespace synod::broker::controller {
namespace {

// These leaders never mark a successor as ready by themselves.
class HandoverTest : public ::testing::Test {
 protected:
  HandoverTest() {
    cluster::Write features = cluster::Write::Put(std::string(cluster::kFeaturesPath),
                                                  cluster::EncodeFeatures({std::string(cluster::kAgreedStartFeature)}));
    features.make_parents = true;
    cluster_.ensemble.Commit({features});
    cluster_.Start({3, 2, 1});
    cluster_.RunFor(absl::Seconds(1));
    cluster_.CreateTopic("t", {{1, 2, 3}});
    cluster_.RunFor(absl::Seconds(1));
  }
  cluster::PartitionState State() const { return *cluster_.State({"t", 0}); }
  void ExpectWaitFor(int32_t successor) {
    cluster_.RunFor(kHandoverTimeout / 2);
    EXPECT_EQ(State().leader, BrokerId(1));
    EXPECT_EQ(State().successor, BrokerId(successor));
  }
  void MarkReady() {
    cluster::PartitionState state = State();
    state.successor_is_ready = true;
    cluster_.ensemble.Commit(
        {cluster::Write::Set(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state), -1)});
    cluster_.RunFor(absl::Milliseconds(300));
  }

  SmallCluster cluster_;
};

TEST_F(HandoverTest, ALeaderThatShutsDownLeadsUntilItsSuccessorIsReady) {
  EXPECT_EQ(State().start, AgreedStart());
  cluster_.Leave(1);
  ExpectWaitFor(2);
  MarkReady();
  EXPECT_EQ(cluster_.StateText({"t", 0}), "2/1[2,3]");
  EXPECT_EQ(State().successor, kNoBroker);
}

TEST_F(HandoverTest, TheWaitIsBounded) {
  cluster_.Leave(1);
  ExpectWaitFor(2);
  cluster_.RunFor(kHandoverTimeout + kNextSuccessorTimeout);
  EXPECT_EQ(State().leader, BrokerId(2));
}

TEST_F(HandoverTest, ASuccessorThatHangsIsPassedOverForAnotherMember) {
  cluster_.Leave(1);
  ExpectWaitFor(2);
  cluster_.RunFor((kHandoverTimeout + kNextSuccessorTimeout) / 2);
  EXPECT_EQ(State().successor, BrokerId(3));
  MarkReady();
  EXPECT_EQ(State().leader, BrokerId(3));
}

TEST_F(HandoverTest, SoItIsAtTheEndOfAReassignment) {
  cluster_.ChangeTopic("t", [](cluster::TopicInfo* topic) { topic->partitions[0].removing = {BrokerId(1)}; });
  ExpectWaitFor(2);
  cluster_.RunFor((kHandoverTimeout + kNextSuccessorTimeout) / 2);
  MarkReady();
  cluster_.RunFor(absl::Milliseconds(500));
  EXPECT_EQ(cluster_.StateText({"t", 0}), "3/1[2,3]");
}

TEST_F(HandoverTest, AReassignmentEndsWithAReadySuccessorThatIsMoreReluctantThanTheOnePassedOver) {
  cluster::Write maintenance = cluster::Write::Put(cluster::MaintenancePath(BrokerId(3)), "");
  maintenance.make_parents = true;
  cluster_.ensemble.Commit({maintenance});
  cluster_.ChangeTopic("t", [](cluster::TopicInfo* topic) { topic->partitions[0].removing = {BrokerId(1)}; });
  ExpectWaitFor(2);
  cluster_.RunFor((kHandoverTimeout + kNextSuccessorTimeout) / 2);
  ASSERT_EQ(State().successor, BrokerId(3));
  MarkReady();
  cluster_.RunFor(absl::Milliseconds(500));
  EXPECT_EQ(cluster_.StateText({"t", 0}), "3/1[2,3]");
}

TEST_F(HandoverTest, ALeaderThatCanStayDoesNotGiveWayToAPreferredOneThatHangs) {
  cluster_.ChangeTopic("t", [](cluster::TopicInfo* topic) { std::ranges::reverse(topic->partitions[0].replicas); });
  cluster::Write election = cluster::Write::Put("/admin/preferred_replica_election",
                                                R"({"version":1,"partitions":[{"topic":"t","partition":0}]})");
  election.make_parents = true;
  cluster_.ensemble.Commit({election});
  ExpectWaitFor(3);
  cluster_.RunFor(5 * kHandoverTimeout);
  EXPECT_EQ(State().leader, BrokerId(1));
  EXPECT_EQ(State().successor, kNoBroker);
}

TEST_F(HandoverTest, ALeaderThatDiesIsNotWaitedFor) {
  cluster_.Leave(1);
  ExpectWaitFor(2);
  cluster_.Kill(1);
  cluster_.RunFor(absl::Milliseconds(300));
  EXPECT_EQ(State().leader, BrokerId(2));
}

TEST_F(HandoverTest, AReassignmentThatRemovesTheLeaderWaitsToo) {
  cluster_.ChangeTopic("t", [](cluster::TopicInfo* topic) {
    topic->partitions[0].replicas = {BrokerId(3), BrokerId(2), BrokerId(1)};
    topic->partitions[0].removing = {BrokerId(1)};
  });
  ExpectWaitFor(3);
  MarkReady();
  cluster_.RunFor(absl::Milliseconds(500));
  EXPECT_EQ(State().leader, BrokerId(3));
  EXPECT_EQ(State().isr.size(), 2u);
}

TEST_F(HandoverTest, AHandoverWhoseReasonHasGoneIsWithdrawn) {
  cluster::Write maintenance = cluster::Write::Put(cluster::MaintenancePath(BrokerId(1)), "");
  maintenance.make_parents = true;
  cluster_.ensemble.Commit({maintenance});
  ExpectWaitFor(2);
  cluster_.ensemble.Commit({cluster::Write::Delete(maintenance.path)});
  cluster_.RunFor(2 * kHandoverTimeout);
  EXPECT_EQ(cluster_.StateText({"t", 0}), "1/0[1,2,3]");
  EXPECT_EQ(State().successor, kNoBroker);
}

TEST_F(HandoverTest, NoStepMakesTheStateLarger) {
  cluster::PartitionState state = State();
  const size_t size = cluster::EncodePartitionState(state).size();
  state.start = {INT64_MAX, INT64_MAX};
  EXPECT_EQ(cluster::EncodePartitionState(state).size(), size);
  state.start = {9'999'999'999'999, 9'999'999'999'999};
  state.successor = BrokerId(1001);
  EXPECT_EQ(cluster::EncodePartitionState(state).size(), size);
  EXPECT_EQ(*cluster::DecodePartitionState(cluster::EncodePartitionState(state), state.version), state);
  state.unclean_accepted = state.successor_is_ready = true;  // the first needs the JSON parser
  EXPECT_EQ(*cluster::DecodePartitionState(cluster::EncodePartitionState(state), state.version), state);
}

}  // namespace
}  // namespace synod::broker::controller
