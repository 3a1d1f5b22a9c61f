// Static members (KIP-345, 814; specification, section 16.5).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "broker/group/group.h"
#include "tests/unit/broker/group/group_harness.h"

namespace synod::broker::group {
namespace {

using ::testing::SizeIs;

// Metadata of a consumer that reads one topic.
std::string Reads(const std::string& topic) {
  return absl::StrCat(std::string("\0\0\0\0\0\1\0", 7), std::string(1, static_cast<char>(topic.size())), topic);
}

// Two static members, "one" and "two".
struct StaticGroup : GroupHarness {
  std::string leader, leader_instance, other, other_instance;
  StaticGroup() {
    const auto one = Join(Static("one"));
    const auto two = Join(Static("two"));
    Pass(absl::Seconds(1));
    const bool one_leads = one->leader == one->member_id;
    leader_instance = one_leads ? "one" : "two";
    other_instance = one_leads ? "two" : "one";
    leader = one_leads ? one->member_id : two->member_id;
    other = one_leads ? two->member_id : one->member_id;
    Sync({other, other_instance}, 1);
    Sync({leader, leader_instance}, 1, {{leader, "L"}, {other, "O"}});
    EXPECT_EQ(group->state(), GroupState::kStable);
  }
};

TEST(StaticMember, OneThatIsAbsentWithARebalanceTimeoutOfZeroDoesNotSpinTheTimer) {
  GroupHarness t;
  Generation stored{.number = 1, .protocol_type = "consumer", .protocol = "range", .leader = "a"};
  for (const std::string id : {"a", "b"}) {
    stored.members.push_back(
        {.identity = {id, id}, .session_timeout = absl::Seconds(10), .protocols = {{"range", "m"}}});
  }
  t.group = std::make_unique<Group>(&t.options, &t.random, stored, t.now);
  ASSERT_EQ(t.group->Leave({"b", "b"}, t.now), ErrorCode::kNone);
  for (int ticks = 0; t.group->state() != GroupState::kEmpty; ++ticks) {
    ASSERT_LT(ticks, 20);
    t.now = t.group->next_tick();
    t.group->Tick(t.now);
    t.Settle();
  }
}

TEST(StaticMember, ARestartTakesItsPlaceWithoutARound) {
  StaticGroup t;
  const auto back = t.Join(t.Static(t.other_instance));
  EXPECT_EQ(back->error, ErrorCode::kNone);
  EXPECT_EQ(back->generation, 1);
  EXPECT_NE(back->member_id, t.other);
  EXPECT_EQ(t.Sync({back->member_id, t.other_instance}, 1)->assignment, "O");
  EXPECT_EQ(t.group->state(), GroupState::kStable);
  // The one before is told to stop.
  const MemberIdentity old{t.other, t.other_instance};
  EXPECT_EQ(t.group->Heartbeat(old, 1, t.now), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.group->MayCommit(old, 1, t.now), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.Sync(old, 1)->error, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.Join(t.Static(t.other_instance, t.other))->error, ErrorCode::kFencedInstanceId);
  // Also by the next coordinator.
  t.TakeOver();
  EXPECT_EQ(t.group->Heartbeat(old, 1, t.now), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.group->Heartbeat({back->member_id, t.other_instance}, 1, t.now), ErrorCode::kNone);
}

TEST(StaticMember, ItIsToldItsNewIdOnlyWhenThatIsDurable) {
  StaticGroup t;
  Awaited<JoinAnswer> back;
  t.group->Join(t.Static(t.other_instance), t.now, back.Reply());
  ASSERT_TRUE(t.group->TakeUnsaved().has_value());
  EXPECT_FALSE(back.came());
  t.group->Saved(ErrorCode::kCoordinatorNotAvailable, t.now);
  EXPECT_EQ(back->error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.Join(t.Static(t.other_instance))->error, ErrorCode::kNone) << "it tries again";
}

TEST(StaticMember, ALeaderThatRestartsDoesNotAssign) {
  StaticGroup t;
  const auto old_client = t.Join(t.Static(t.leader_instance));
  EXPECT_NE(old_client->leader, old_client->member_id) << "it would assign, and a stable group does not listen";
  EXPECT_THAT(old_client->members, SizeIs(0));
  JoinRequest request = t.Static(t.leader_instance);
  request.can_skip_assignment = true;
  const auto new_client = t.Join(request);
  EXPECT_EQ(new_client->leader, new_client->member_id);
  EXPECT_TRUE(new_client->skip_assignment);
  EXPECT_THAT(new_client->members, SizeIs(2));
  EXPECT_EQ(t.group->leader(), new_client->member_id);
}

TEST(StaticMember, OtherTopicsOrAnotherProtocolBeginARound) {
  for (const bool other_protocol : {false, true}) {
    GroupHarness t;
    JoinRequest request = t.Static("one");
    request.protocols = {{"range", Reads("a")}, {"sticky", Reads("a")}};
    const auto first = t.Join(request);
    t.Pass(absl::Seconds(1));
    t.Sync({first->member_id, "one"}, 1);
    request.protocols = {{other_protocol ? "sticky" : "range", Reads(other_protocol ? "a" : "b")}};
    EXPECT_EQ(t.Join(request)->generation, 2);
  }
}

TEST(StaticMember, ARestartBeforeItHasRevokedPartitionsBeginsARound) {
  // Partition `index` of topic "a".
  const auto only = [](char index) { return std::string("\0\0\0\1\0\1a\0\0\0\1\0\0\0", 14) + index; };
  for (const char assigned : {'\0', '\1'}) {
    GroupHarness t;
    JoinRequest request = t.Static("one");
    std::string owns_zero = Reads("a") + "\xff\xff\xff\xff" + only(0);
    owns_zero[1] = 1;
    request.protocols = {{"cooperative-sticky", owns_zero}};
    const auto first = t.Join(request);
    t.Pass(absl::Seconds(1));
    t.Sync({first->member_id, "one"}, 1, {{first->member_id, std::string(2, '\0') + only(assigned)}});
    request.protocols = {{"cooperative-sticky", Reads("a")}};
    EXPECT_EQ(t.Join(request)->generation, assigned == 0 ? 1 : 2);
  }
}

TEST(StaticMember, RestartedWhileCompletingANewRoundBegins) {
  GroupHarness t;
  const auto one = t.Join(t.Static("one"));
  const auto two = t.Join(t.Static("two"));
  t.Pass(absl::Seconds(1));
  const auto waiting = t.Sync({two->member_id, "two"}, 1);
  const auto back = t.Join(t.Static("two"));
  EXPECT_EQ(waiting->error, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance) << "the leader knows only the old id";
  t.Join(t.Static("one", one->member_id));
  EXPECT_EQ(back->generation, 2);
}

TEST(StaticMember, ARoundDoesNotRemoveItAndItsSessionDoes) {
  StaticGroup t;
  const auto newcomer = t.Join(t.Request(""));
  const auto leader = t.Join(t.Static(t.leader_instance, t.leader));
  for (int i = 0; i < 12; ++i) {
    t.group->Heartbeat({t.other, t.other_instance}, 1, t.now);
    t.Pass(absl::Seconds(5));
  }
  ASSERT_TRUE(newcomer.came() && leader.came());
  EXPECT_THAT(leader->members, SizeIs(3)) << "away for a restart, it keeps its part";
  t.Sync({leader->member_id, t.leader_instance}, 2);
  for (int i = 0; i < 2; ++i) {
    t.group->Heartbeat({t.leader, t.leader_instance}, 2, t.now);
    t.Beat(newcomer->member_id);
    t.Pass(absl::Seconds(6));
  }
  EXPECT_EQ(t.group->members().size(), 2u);
}

TEST(StaticMember, ToolsRemoveItByItsInstance) {
  StaticGroup t;
  EXPECT_EQ(t.group->Leave({"", t.other_instance}, t.now), ErrorCode::kNone);
  EXPECT_EQ(t.group->Leave({"", "three"}, t.now), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(t.group->Leave({"wrong", t.leader_instance}, t.now), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(t.group->members().size(), 1u);
}

}  // namespace
}  // namespace synod::broker::group
