// What each request does in each state (specification, section 16.2 to 16.4), and what a new coordinator makes of each.
#include "broker/group/group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/group/group_harness.h"

namespace synod::broker::group {
namespace {

using ::testing::ElementsAre;
using ::testing::SizeIs;
using ::testing::StartsWith;

TEST(Group, FirstMembersBeginWithOneRound) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  t.Pass(absl::Milliseconds(200));
  const auto b = t.Join(t.Request(""));
  t.Pass(absl::Milliseconds(200));
  EXPECT_FALSE(a.came()) << "a member came: the delay begins again";
  t.Pass(absl::Milliseconds(200));
  ASSERT_TRUE(a.came() && b.came());
  EXPECT_EQ(a->generation, 1);
  EXPECT_EQ(b->generation, 1);
  EXPECT_EQ(a->leader, b->leader);
  EXPECT_THAT(a->member_id, StartsWith("client-"));
  EXPECT_THAT(a->member_id == a->leader ? a->members : b->members, SizeIs(2));
  EXPECT_THAT(a->member_id == a->leader ? b->members : a->members, SizeIs(0)) << "only the leader learns who is there";
}

TEST(Group, FirstDelayEndsWithTheRebalanceTimeout) {
  GroupHarness t;
  JoinRequest request = t.Request("");
  request.rebalance_timeout = absl::Seconds(1);
  const auto first = t.Join(request);
  for (int i = 0; i < 9; ++i) {
    EXPECT_FALSE(first.came());
    t.Pass(absl::Milliseconds(100));
    t.Join(request);
  }
  t.Pass(absl::Milliseconds(100));
  EXPECT_TRUE(first.came());
}

TEST(Group, WithoutFirstDelayTheOnlyMemberIsAnsweredAtOnce) {
  GroupHarness t;
  t.options.group_initial_rebalance_delay = absl::ZeroDuration();
  EXPECT_TRUE(t.Join(t.Request("")).came());
}

TEST(Group, NewClientsLearnTheirIdFirst) {
  GroupHarness t;
  JoinRequest request = t.Request("");
  request.takes_id_first = true;
  const auto refused = t.Join(request);
  EXPECT_EQ(refused->error, ErrorCode::kMemberIdRequired);
  EXPECT_FALSE(t.group->IsFresh()) << "the promise is kept";
  request.member.member_id = refused->member_id;
  const auto joined = t.Join(request);
  t.Pass(absl::Seconds(1));
  EXPECT_EQ(joined->member_id, refused->member_id);
  EXPECT_EQ(joined->error, ErrorCode::kNone);
  // Who does not come back is forgotten.
  request.member.member_id = "";
  request.member.member_id = t.Join(request)->member_id;
  t.Pass(absl::Seconds(11));
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kUnknownMemberId);
}

TEST(Group, ARoundWaitsForPromisedMembers) {
  GroupHarness t;
  const auto ids = t.MakeStable(1);
  JoinRequest request = t.Request("");
  request.takes_id_first = true;
  const std::string id = t.Join(request)->member_id;
  EXPECT_EQ(t.group->state(), GroupState::kStable) << "nobody is disturbed by a promise";
  const auto leader = t.Join(t.Request(ids[0]));
  EXPECT_FALSE(leader.came());
  request.member.member_id = id;
  const auto second = t.Join(request);
  ASSERT_TRUE(leader.came() && second.came());
  // Or until they leave.
  request.member.member_id = "";
  const std::string other = t.Join(request)->member_id;
  const auto again = t.Join(t.Request(ids[0], "changed"));
  const auto also = t.Join(t.Request(id));
  EXPECT_FALSE(again.came());
  EXPECT_EQ(t.group->Leave({other, {}}, t.now), ErrorCode::kNone);
  EXPECT_TRUE(again.came() && also.came());
}

TEST(Group, WrongJoinsAreRefused) {
  GroupHarness t;
  JoinRequest request = t.Request("");
  request.session_timeout = absl::Seconds(5);
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kInvalidSessionTimeout);
  request.session_timeout = absl::Minutes(31);
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kInvalidSessionTimeout);
  request = t.Request("");
  request.protocols.clear();
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(t.Join(t.Request("nobody"))->error, ErrorCode::kUnknownMemberId);
  EXPECT_TRUE(t.group->IsFresh()) << "nothing of all that is left";

  const auto ids = t.MakeStable(1);
  request = t.Request("");
  request.protocols = {{"roundrobin", ""}};
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kInconsistentGroupProtocol);
  request = t.Request("");
  request.protocol_type = "connect";
  EXPECT_EQ(t.Join(request)->error, ErrorCode::kInconsistentGroupProtocol);
  t.options.group_max_size = 1;
  EXPECT_EQ(t.Join(t.Request(""))->error, ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(t.group->state(), GroupState::kStable) << "none of them disturbs those who are there";
  // Alone it may change what it likes.
  request = t.Request(ids[0]);
  request.protocols = {{"roundrobin", ""}};
  EXPECT_EQ(t.Join(request)->protocol, "roundrobin");
}

TEST(Group, TheProtocolIsTheOneThatAllKnowAndMostLike) {
  GroupHarness t;
  const auto request = [&](std::vector<Protocol> protocols) {
    JoinRequest join = t.Request("");
    join.protocols = std::move(protocols);
    return join;
  };
  const auto a = t.Join(request({{"sticky", ""}, {"range", ""}, {"roundrobin", ""}}));
  t.Join(request({{"roundrobin", ""}, {"range", ""}}));
  t.Join(request({{"range", ""}, {"roundrobin", ""}}));
  t.Pass(absl::Seconds(1));
  EXPECT_EQ(a->protocol, "range") << "sticky is not known to all; range has two votes";
}

TEST(Group, InStableOnlyALeaderOrOtherMetadataBeginARound) {
  GroupHarness t;
  const auto ids = t.MakeStable(2);
  const auto same = t.Join(t.Request(ids[1]));
  EXPECT_EQ(same->generation, 1) << "it did not hear the first answer";
  EXPECT_EQ(t.Sync(ids[1])->assignment, ids[1]);
  EXPECT_EQ(t.Beat(ids[0]), ErrorCode::kNone);

  const auto changed = t.Join(t.Request(ids[1], "other"));
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance);
  EXPECT_EQ(t.Beat(ids[0]), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(t.Sync(ids[0])->error, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(t.group->MayCommit({ids[0], {}}, 1, t.now), ErrorCode::kNone) << "what it read it may still commit";
  const auto leader = t.Join(t.Request(ids[0]));
  EXPECT_EQ(leader->generation, 2);
  EXPECT_EQ(leader->leader, ids[0]) << "it keeps its role";
  t.FinishRound({leader, changed});
  t.Join(t.Request(ids[0]));
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance) << "a leader that joins wants a round";
}

TEST(Group, InCompletingRebalance) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  const auto b = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  ASSERT_EQ(t.group->state(), GroupState::kCompletingRebalance);
  const std::string leader = a->leader;
  const std::string other = a->member_id == leader ? b->member_id : a->member_id;
  EXPECT_EQ(t.Beat(other), ErrorCode::kNone);
  EXPECT_EQ(t.group->MayCommit({other, {}}, 1, t.now), ErrorCode::kRebalanceInProgress);
  EXPECT_THAT(t.Join(t.Request(leader))->members, SizeIs(2)) << "the answer once more";
  const auto waiting = t.Sync(other);
  EXPECT_FALSE(waiting.came());
  const auto newcomer = t.Join(t.Request(""));
  EXPECT_EQ(waiting->error, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance);
  EXPECT_FALSE(newcomer.came());
}

TEST(Group, GenerationsAndNamesAreChecked) {
  GroupHarness t;
  const auto ids = t.MakeStable(1);
  EXPECT_EQ(t.group->Heartbeat({ids[0], {}}, 0, t.now), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(t.group->Heartbeat({"nobody", {}}, 1, t.now), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(t.Sync({ids[0], {}}, 2)->error, ErrorCode::kIllegalGeneration);
  EXPECT_EQ(t.Sync({"nobody", {}}, 1)->error, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(t.group->MayCommit({ids[0], {}}, 0, t.now), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(t.group->MayCommit({"", {}}, -1, t.now), ErrorCode::kUnknownMemberId) << "not while there are members";
  EXPECT_EQ(t.group->Leave({"nobody", {}}, t.now), ErrorCode::kUnknownMemberId);
  Awaited<SyncAnswer> answer;
  t.group->Sync({{ids[0], {}}, 1, "consumer", "sticky", {}}, t.now, answer.Reply());
  EXPECT_EQ(answer->error, ErrorCode::kInconsistentGroupProtocol);
}

TEST(Group, CommitsWithoutMembersNeedAnEmptyGroup) {
  GroupHarness t;
  EXPECT_EQ(t.group->MayCommit({"", {}}, -1, t.now), ErrorCode::kNone);
  EXPECT_EQ(t.group->MayCommit({"old", {}}, 3, t.now), ErrorCode::kIllegalGeneration);
}

TEST(Group, AssignmentsAreToldOnlyWhenTheyAreDurable) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  Awaited<SyncAnswer> sync;
  t.group->Sync({{a->member_id, {}}, 1, {}, {}, {{a->member_id, "mine"}}}, t.now, sync.Reply());
  const auto generation = t.group->TakeUnsaved();
  ASSERT_TRUE(generation.has_value());
  EXPECT_EQ(generation->members[0].assignment, "mine");
  EXPECT_FALSE(sync.came());
  t.group->Saved(ErrorCode::kNone, t.now);
  EXPECT_EQ(sync->assignment, "mine");
  EXPECT_EQ(t.group->state(), GroupState::kStable);
}

TEST(Group, AnAssignmentThatWasNotStoredBeginsANewRound) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  t.store_says = ErrorCode::kCoordinatorNotAvailable;
  EXPECT_EQ(t.Sync(a->member_id, {{a->member_id, "x"}})->error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance);
}

TEST(Group, AnAssignmentStoredTooLateIsOfThePast) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  Awaited<SyncAnswer> sync;
  t.group->Sync({{a->member_id, {}}, 1, {}, {}, {}}, t.now, sync.Reply());
  t.group->TakeUnsaved();
  Awaited<JoinAnswer> join;
  t.group->Join(t.Request(""), t.now, join.Reply());
  EXPECT_EQ(sync->error, ErrorCode::kRebalanceInProgress);
  t.group->Saved(ErrorCode::kNone, t.now);
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance);
}

TEST(Group, WhoIsNotHeardForItsSessionIsGivenUp) {
  GroupHarness t;
  const auto ids = t.MakeStable(2);
  t.Pass(absl::Seconds(7));
  EXPECT_EQ(t.Beat(ids[0]), ErrorCode::kNone);
  t.Pass(absl::Seconds(5));
  EXPECT_EQ(t.Beat(ids[1]), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(t.Beat(ids[0]), ErrorCode::kRebalanceInProgress);
  EXPECT_THAT(t.Join(t.Request(ids[0]))->members, SizeIs(1));
}

TEST(Group, ARoundGoesOnWithoutMembersThatNeverComeBack) {
  GroupHarness t;
  const auto ids = t.MakeStable(3);
  const auto leader = t.Join(t.Request(ids[0]));
  // One of them only sends heartbeats.
  for (int i = 0; i < 12; ++i) {
    t.Pass(absl::Seconds(5));
    t.Beat(ids[1]);
  }
  ASSERT_TRUE(leader.came());
  EXPECT_THAT(leader->members, SizeIs(1));
  EXPECT_EQ(t.Beat(ids[1]), ErrorCode::kUnknownMemberId);
}

TEST(Group, WhoNeverAsksForItsAssignmentIsGivenUp) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  const auto b = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  const std::string leader = a->leader;
  const std::string other = a->member_id == leader ? b->member_id : a->member_id;
  const auto waiting = t.Sync(other);
  for (int i = 0; i < 12; ++i) {  // alive, but without an assignment for the others
    t.Beat(leader);
    t.Pass(absl::Seconds(5));
  }
  EXPECT_EQ(waiting->error, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(t.Join(t.Request(other))->leader, other);
}

TEST(Group, ANewcomersRequestIsNotKeptForEver) {
  GroupHarness t;
  JoinRequest request = t.Request("");
  request.rebalance_timeout = absl::Minutes(20);
  auto first = t.Join(request);
  t.Pass(absl::Seconds(1));
  const std::string id = first->member_id;
  t.Sync(id);
  const auto newcomer = t.Join(request);
  for (int i = 0; i < 61; ++i) {
    t.Pass(absl::Seconds(5));
    t.Beat(id);
  }
  EXPECT_EQ(newcomer->error, ErrorCode::kUnknownMemberId);
}

TEST(Group, TheLastToLeaveEmptiesIt) {
  GroupHarness t;
  const auto ids = t.MakeStable(2);
  EXPECT_EQ(t.group->Leave({ids[0], {}}, t.now), ErrorCode::kNone);
  t.Settle();
  const auto other = t.Join(t.Request(ids[1]));
  EXPECT_EQ(other->leader, ids[1]);
  EXPECT_EQ(t.group->Leave({ids[1], {}}, t.now), ErrorCode::kNone);
  t.Settle();
  EXPECT_EQ(t.group->state(), GroupState::kEmpty);
  EXPECT_THAT(t.stored.back().members, SizeIs(0));
  EXPECT_EQ(t.stored.back().number, 3);
  EXPECT_EQ(t.group->MayCommit({"", {}}, -1, t.now), ErrorCode::kNone);
}

TEST(Group, DeadAnswersEverybodyAlike) {
  GroupHarness t;
  const auto parked = t.Join(t.Request(""));
  t.group->End(ErrorCode::kNotCoordinator);
  EXPECT_EQ(parked->error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Join(t.Request(""))->error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Sync("a")->error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Beat("a"), ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.group->Leave({"a", {}}, t.now), ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.group->MayCommit({"", {}}, -1, t.now), ErrorCode::kNotCoordinator);
}

// ---- the coordinator dies in each state ----

TEST(Group, B8AStableGroupGoesOnAtANewCoordinatorWithoutARound) {
  GroupHarness t;
  const auto ids = t.MakeStable(3);
  t.Pass(absl::Seconds(9));
  t.TakeOver();
  t.Pass(absl::Seconds(9));
  for (const std::string& id : ids) EXPECT_EQ(t.Beat(id), ErrorCode::kNone) << "a full session timeout for everybody";
  EXPECT_EQ(t.Sync(ids[1])->assignment, ids[1]);
  EXPECT_EQ(t.Join(t.Request(ids[2]))->generation, 1) << "a follower that asks again changes nothing";
  EXPECT_EQ(t.group->MayCommit({ids[0], {}}, 1, t.now), ErrorCode::kNone);
  EXPECT_EQ(t.group->leader(), ids[0]);
  t.Pass(absl::Seconds(11));
  EXPECT_EQ(t.group->state(), GroupState::kEmpty) << "and no longer";
}

TEST(Group, B8TakenOverWhilePreparingItGoesOnWithTheGenerationBefore) {
  GroupHarness t;
  const auto ids = t.MakeStable(2);
  t.Join(t.Request(ids[1], "changed"));
  t.Join(t.Request(""));
  ASSERT_EQ(t.group->state(), GroupState::kPreparingRebalance);
  t.TakeOver();
  EXPECT_EQ(t.Beat(ids[0]), ErrorCode::kNone);
  EXPECT_EQ(t.Beat(ids[1]), ErrorCode::kNone);
}

TEST(Group, B8TakenOverWhileCompletingItsMembersJoinAgain) {
  GroupHarness t;
  const auto ids = t.MakeStable(2);
  t.Join(t.Request(ids[1], "changed"));
  EXPECT_EQ(t.Join(t.Request(ids[0]))->generation, 2);
  ASSERT_EQ(t.group->state(), GroupState::kCompletingRebalance);
  t.TakeOver();
  EXPECT_EQ(t.Sync({ids[0], {}}, 2)->error, ErrorCode::kIllegalGeneration);
  const auto changed = t.Join(t.Request(ids[1], "changed"));
  t.FinishRound({t.Join(t.Request(ids[0])), changed});
}

TEST(Group, B8StoredAndNotToldTheAssignmentHoldsAtTheNewCoordinator) {
  GroupHarness t;
  const auto a = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  Awaited<SyncAnswer> lost;
  t.group->Sync({{a->member_id, {}}, 1, {}, {}, {{a->member_id, "x"}}}, t.now, lost.Reply());
  t.stored.push_back(*t.group->TakeUnsaved());
  t.TakeOver();
  EXPECT_EQ(t.Sync(a->member_id)->assignment, "x");
}

TEST(Group, B8AnEmptyGroupKeepsCounting) {
  GroupHarness t;
  const auto ids = t.MakeStable(1);
  t.group->Leave({ids[0], {}}, t.now);
  t.Settle();
  t.TakeOver();
  EXPECT_EQ(t.group->state(), GroupState::kEmpty);
  const auto next = t.Join(t.Request(""));
  t.Pass(absl::Seconds(1));
  EXPECT_EQ(next->generation, 3);
}

TEST(Group, AStoredLeaderThatIsNoMemberStartsARebalance) {
  GroupHarness t;
  t.MakeStable(2);
  t.stored.back().leader = "nobody";
  t.TakeOver();
  EXPECT_EQ(t.group->state(), GroupState::kPreparingRebalance);
}

TEST(Group, AConversionThatEndsItsRoundAtOnceIsSavedOnce) {
  GroupHarness t;
  t.MakeStable(1);
  t.stored.back().leader.clear();
  t.stored.back().members[0].rebalance_timeout = absl::ZeroDuration();
  t.TakeOver();
  t.stored.clear();
  t.group->MarkUnsaved();
  t.Settle();
  ASSERT_EQ(t.stored.size(), 1u);
  EXPECT_TRUE(t.stored[0].members.empty());
}

}  // namespace
}  // namespace synod::broker::group
