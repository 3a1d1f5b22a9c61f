#include <gmock/gmock.h>

#include "tests/unit/broker/group/consumer/consumer_harness.h"

namespace synod::broker::group {
namespace {

class Conversion : public ConsumerHarness {
 public:
  // Of the first partitions of "t".
  std::string Assignment(int32_t count) {
    Grants grants;
    for (int32_t i = 0; i < count; ++i) grants[{coordinator().image.topic("t")->id, i}];
    return EncodeAssignment(coordinator().image, grants);
  }
  // One round of the classic member; as leader it takes `assignment`. Returns what it is assigned.
  std::string Round(const std::string& assignment = "") {
    joined = Await(Join(owner, "g", classic));
    EXPECT_EQ(joined.error, ErrorCode::kNone);
    classic.member.member_id = joined.member_id;
    return Await(Sync(owner, "g", joined.member_id, joined.generation, {{joined.member_id, assignment}})).assignment;
  }
  ErrorCode ClassicBeat() { return Heartbeat(owner, "g", joined.member_id, joined.generation); }
  void ExpectRefusal(const std::string& cause) {
    const HeartbeatAnswer answer = Send(modern.request);
    EXPECT_EQ(answer.error, ErrorCode::kGroupIdNotFound);
    EXPECT_THAT(answer.message, ::testing::HasSubstr(cause));
    EXPECT_EQ(ClassicBeat(), ErrorCode::kNone);
  }

  JoinRequest classic = GroupHarness::Request("", EncodeSubscription({"t"}));
  JoinAnswer joined;
  Client modern = Consumer("modern");
};

TEST_F(Conversion, G9ThereAndBackKeepsOwnersAndOffsets) {
  ASSERT_EQ(CommitOne(owner, "g", "t", 0, 42), ErrorCode::kNone);
  Round(Assignment(4));
  Beat(&modern);
  EXPECT_TRUE(modern.assignment.empty());
  FailOver();
  EXPECT_EQ(ClassicBeat(), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(Round(), Assignment(2));
  EXPECT_EQ(joined.leader, "");
  Converge({&modern});
  EXPECT_EQ(ClassicBeat(), ErrorCode::kNone);

  Leave(modern);
  EXPECT_EQ(ClassicBeat(), ErrorCode::kRebalanceInProgress);
  Round();
  Run(absl::Milliseconds(50));
  EXPECT_EQ(StoredMembers(), 0u);
  FailOver();
  EXPECT_EQ(ClassicBeat(), ErrorCode::kRebalanceInProgress) << "it needs a leader again";
  EXPECT_EQ(Round(Assignment(3)), Assignment(3));
  EXPECT_EQ(Fetch(owner, "g").at("t", 0), 42);
}

TEST_F(Conversion, G9APartitionThatACooperativeMemberIsRevokingStaysHeld) {
  std::string& subscription = classic.protocols[0].metadata;
  subscription[1] = 1;
  subscription += Assignment(4).substr(2);
  Round(Assignment(2));
  Beat(&modern);
  EXPECT_TRUE(modern.assignment.empty());
  subscription = EncodeSubscription({"t"});
  Round();
  Beat(&modern);
  EXPECT_EQ(modern.assignment.size(), 2u);
}

TEST_F(Conversion, G9MembersOfAnInterruptedConversionAreDeleted) {
  Round(Assignment(4));
  const std::string state = ensemble.Get(cluster::GroupStatePath("g"))->data;
  Beat(&modern);
  Put(cluster::GroupStatePath("g"), state);
  FailOver();
  EXPECT_EQ(ClassicBeat(), ErrorCode::kNone);
  EXPECT_EQ(StoredMembers(), 0u);
}

TEST_F(Conversion, IsRefusedForOtherProtocolTypes) {
  classic.protocol_type = "connect";
  Round();
  ExpectRefusal("not consumers");
}

TEST_F(Conversion, IsRefusedForAssignmentsWithUserData) {
  std::string assignment = Assignment(4);
  assignment.back() = 1;
  Round(assignment + "x");
  ExpectRefusal("data of its own");
}

TEST_F(Conversion, ObeysThePolicyButAnEmptyGroupTakesAnyProtocol) {
  coordinator().options.consumer_groups.upgrade = coordinator().options.consumer_groups.downgrade = false;
  Round(Assignment(4));
  ExpectRefusal("migration.policy");
  Run(absl::Minutes(1));
  Beat(&modern);
  EXPECT_GT(modern.request.epoch, joined.generation);
  classic.member = {};
  Round();
  Leave(modern);
  EXPECT_EQ(Round(), Assignment(4));
  EXPECT_NE(live().consumer(), nullptr);
  Run(absl::Minutes(1));
  classic.member = {};
  classic.protocol_type = "connect";
  EXPECT_EQ(Round("tasks"), "tasks");
  EXPECT_GT(joined.generation, modern.request.epoch);
}

TEST_F(Conversion, Kafka19720AClassicStaticMemberReplacesOneWithARegex) {
  CreateTopic("u", 2);
  Run(absl::Milliseconds(50));
  Client instance = Consumer("static", "instance");
  instance.request.regex = "u";
  modern.request.topics = {"missing"};
  Converge({&instance, &modern});
  ASSERT_EQ(instance.assignment.size(), 6u);
  classic.member.instance_id = "instance";
  EXPECT_EQ(Round(), Assignment(4));
  EXPECT_EQ(Send(instance.request).error, ErrorCode::kFencedInstanceId);
}

}  // namespace
}  // namespace synod::broker::group
