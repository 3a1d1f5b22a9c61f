// AlterPartitionReassignments and ListPartitionReassignments: specification section 8.2.
#include "broker/handlers/admin/topics/reassignment.h"

#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

std::vector<BrokerId> Ids(const std::vector<int32_t>& numbers) { return {numbers.begin(), numbers.end()}; }

class ReassignmentTest : public AdminTest {
 protected:
  ReassignmentTest() {
    CreateTopicsRequest request = Creation("t", -1, -1);
    for (int32_t p = 0; p < 2; ++p) request.topics[0].assignments.push_back({p, {1, 2}});
    EXPECT_EQ(Create(request).error_code, 0);
    Settle();
  }
  // `replicas` nullopt: back again.
  ErrorCode Move(int32_t partition, std::optional<std::vector<int32_t>> replicas, const std::string& topic = "t") {
    protocol::AlterPartitionReassignmentsRequest request;
    request.timeout_ms = 5000;
    request.topics.push_back({topic, {{partition, std::move(replicas)}}});
    const auto response = Ask(broker().admin.reassignments, &Reassignments::Alter, request);
    EXPECT_EQ(response.error_code, 0);
    return static_cast<ErrorCode>(response.responses.at(0).partitions.at(0).error_code);
  }
  std::vector<protocol::ListPartitionReassignmentsResponse::Topics> List(
      std::optional<std::vector<int32_t>> partitions = {}) {
    protocol::ListPartitionReassignmentsRequest request;
    if (partitions) request.topics.emplace().push_back({"t", *partitions});
    return Ask(broker().admin.reassignments, &Reassignments::List, request).topics;
  }
  const cluster::PartitionInfo& partition(int32_t index) { return *broker().image.partition({"t", index}); }
};

TEST_F(ReassignmentTest, APartitionKeepsItsReplicasUntilTheNewOnesHaveCaughtUp) {
  ASSERT_EQ(Move(0, {{3, 1}}), ErrorCode::kNone);
  EXPECT_EQ(partition(0).replicas, Ids({3, 1, 2}));
  EXPECT_EQ(partition(0).adding, Ids({3}));
  EXPECT_EQ(partition(0).removing, Ids({2}));
  EXPECT_EQ(partition(1).replicas, Ids({1, 2}));
  const auto moving = List();
  ASSERT_EQ(moving.size(), 1u);
  ASSERT_EQ(moving[0].partitions.size(), 1u);
  EXPECT_EQ(moving[0].partitions[0].replicas, (std::vector<int32_t>{3, 1, 2}));
  EXPECT_EQ(moving[0].partitions[0].adding_replicas, std::vector<int32_t>{3});
  EXPECT_EQ(moving[0].partitions[0].removing_replicas, std::vector<int32_t>{2});
  EXPECT_TRUE(List({{1}}).empty());
  EXPECT_EQ(List({{0, 1}}).size(), 1u);
}

TEST_F(ReassignmentTest, AMoveCanBeChangedAndCancelled) {
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kNoReassignmentInProgress);
  ASSERT_EQ(Move(0, {{3}}), ErrorCode::kNone);
  EXPECT_EQ(partition(0).replicas, Ids({3, 1, 2}));
  ASSERT_EQ(Move(0, {{2, 3}}), ErrorCode::kNone) << "from where it was before it began to move";
  EXPECT_EQ(partition(0).replicas, Ids({2, 3, 1}));
  EXPECT_EQ(partition(0).adding, Ids({3}));
  EXPECT_EQ(partition(0).removing, Ids({1}));
  ASSERT_EQ(Move(0, std::nullopt), ErrorCode::kNone);
  EXPECT_EQ(partition(0).replicas, Ids({2, 1}));
  EXPECT_TRUE(partition(0).adding.empty());
  EXPECT_TRUE(partition(0).removing.empty());
  EXPECT_TRUE(List().empty());
}

TEST_F(ReassignmentTest, B21ABrokerThatStartsLaterKnowsThatACancelledMoveNeedsANewEpoch) {
  cluster::PartitionState state;
  state.leader = BrokerId(1);
  state.isr = Ids({1, 2});
  const auto begin_epoch = [&](int32_t epoch) {
    state.leader_epoch = LeaderEpoch(epoch);
    Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
    Settle();
  };
  begin_epoch(7);
  ASSERT_EQ(Move(0, {{3, 1}}), ErrorCode::kNone);
  EXPECT_EQ(broker().image.unassigned_in({"t", 0}), std::nullopt);
  ASSERT_EQ(Move(0, std::nullopt), ErrorCode::kNone);
  const AdminBroker later(&ensemble_, &loop_, BrokerId(4));
  Settle();
  EXPECT_EQ(later.image.unassigned_in({"t", 0}), LeaderEpoch(7));
  begin_epoch(8);
  EXPECT_EQ(later.image.unassigned_in({"t", 0}), std::nullopt);
}

TEST_F(ReassignmentTest, B21AMoveIsNeitherCancelledNorReplacedWhileOnlyItsNewReplicaIsInSync) {
  ASSERT_EQ(Move(0, {{3, 1}}), ErrorCode::kNone);
  const auto set_in_sync = [this](const std::vector<int32_t>& ids) {
    cluster::PartitionState state = *partition(0).state;
    state.leader = BrokerId(3);
    state.isr = Ids(ids);
    state.registrations.clear();
    for (const BrokerId id : state.isr) state.registrations[id] = broker().image.broker(id)->registration;
    Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  };
  set_in_sync({3, 1});
  Settle();
  set_in_sync({3});  // the broker's image does not have this yet
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{2}}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{3, 2}}), ErrorCode::kNone) << "the new replica stays";
  set_in_sync({3, 1});
  Register(1);
  Settle();
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kInvalidReplicaAssignment) << "broker 1 has restarted";
  Unregister(3);
  cluster::BrokerInfo wiped = *broker().image.broker(BrokerId(1));
  wiped.registration.log_dir_id = "empty";
  Put(cluster::BrokerPath(BrokerId(1)), cluster::EncodeBroker(wiped, 0));
  Settle();
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kInvalidReplicaAssignment) << "broker 1 has a new disk";
  Register(3);
  Settle();
  set_in_sync({3, 1});
  Settle();
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kNone);
}

TEST_F(ReassignmentTest, B21B45AnAbsentNewReplicaThatMayFillAGapIsNotDropped) {
  ASSERT_EQ(Move(0, {{3, 1}}), ErrorCode::kNone);
  Unregister(3);
  const auto report_gaps = [this](int32_t replicas) {
    cluster::BrokerInfo info = *broker().image.broker(BrokerId(1));
    info.disks.gaps = {.replicas = replicas, .partition = {"t", 0}, .from_offset = 1, .end_offset = 2};
    Put(cluster::BrokerPath(BrokerId(1)), cluster::EncodeBroker(info, 0));
    Settle();
  };
  report_gaps(1);
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{1}}), ErrorCode::kInvalidReplicaAssignment);
  report_gaps(0);
  EXPECT_EQ(Move(0, std::nullopt), ErrorCode::kNone);
}

TEST_F(ReassignmentTest, Errors) {
  EXPECT_EQ(Move(0, {{1}}, "none"), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Move(2, {{1}}), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Move(-1, {{1}}), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Move(0, std::vector<int32_t>()), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{1, 1}}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{1, 9}}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(Move(0, {{-1}}), ErrorCode::kInvalidReplicaAssignment);
  broker().store->refuse_one_in = 1;
  EXPECT_EQ(Move(0, {{3}}), ErrorCode::kRequestTimedOut);
}

TEST_F(ReassignmentTest, OneBadPartitionDoesNotHoldUpTheOthers) {
  protocol::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = 5000;
  request.topics.push_back({"t", {{0, {{9}}}, {1, {{3, 2}}}, {1, {{3}}}}});
  const auto out = Ask(broker().admin.reassignments, &Reassignments::Alter, request).responses.at(0).partitions;
  EXPECT_EQ(out.at(0).error_code, Code(ErrorCode::kInvalidReplicaAssignment));
  EXPECT_EQ(out.at(1).error_code, 0);
  EXPECT_EQ(out.at(2).error_code, Code(ErrorCode::kInvalidRequest)) << "a second time";
  EXPECT_EQ(partition(1).replicas, Ids({3, 2, 1}));
}

}  // namespace
}  // namespace synod::broker::handlers
