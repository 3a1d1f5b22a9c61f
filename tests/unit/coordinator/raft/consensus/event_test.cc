#include "coordinator/raft/consensus/event.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <variant>
#include <vector>

#include "tests/unit/coordinator/raft/consensus/lone_core.h"

namespace synod::consensus {
namespace {

class CoreEvents : public ::testing::Test {
 protected:
  using Cause = ElectionCause::Kind;
  using Reason = SteppedDown::Reason;

  template <typename Kind>
  std::vector<Kind> All() const {
    std::vector<Kind> found;
    for (const Event& event : lone_.said.events) {
      if (const Kind* kind = std::get_if<Kind>(&event)) found.push_back(*kind);
    }
    return found;
  }
  template <typename Kind>
  Kind One() const {
    const std::vector<Kind> found = All<Kind>();
    EXPECT_EQ(found.size(), 1u);
    return found.empty() ? Kind{} : found.front();
  }
  static std::vector<ServerId> Servers(std::initializer_list<uint32_t> ids) {
    std::vector<ServerId> servers;
    for (uint32_t id : ids) servers.emplace_back(id);
    return servers;
  }
  void TickUntil(Role role) {
    for (int i = 0; i < 100 && lone_.core().role() != role; ++i) lone_.Tick();
    ASSERT_EQ(lone_.core().role(), role);
  }
  void Campaign() {
    TickUntil(Role::kPreCandidate);
    lone_.Step({.type = MessageType::kPreVoteReply, .from = k2, .term = lone_.core().term() + 1});
  }
  VoteDecided Ask(MessageType type, Identity from, uint64_t term, LogEnd end) {
    lone_.Step({.type = type, .from = from, .term = Term(term), .log_end = end});
    return One<VoteDecided>();
  }

  LoneCore lone_;
};

TEST_F(CoreEvents, AnElectionReportsItsCauseAndItsVoters) {
  lone_.Start();
  TickUntil(Role::kPreCandidate);
  EXPECT_EQ(One<PreVoteStarted>().cause.kind, Cause::kStartup);
  Campaign();
  EXPECT_EQ(One<ElectionStarted>().term, Term(1));
  EXPECT_EQ(One<ElectionStarted>().pre_votes, Servers({1, 2}));
  lone_.GrantVote(MakeIdentity(2, 99));
  lone_.GrantVote(k3);
  EXPECT_EQ(One<VoteIgnored>().sender, MakeIdentity(2, 99));
  const auto ended = One<ElectionEnded>();
  EXPECT_EQ(ended.result, ElectionEnded::Result::kWon);
  EXPECT_EQ(ended.tally.granted, Servers({1, 3}));
  EXPECT_EQ(ended.tally.silent, Servers({2}));
}

TEST_F(CoreEvents, TheCauseNamesTheLastLeader) {
  lone_.Start();
  lone_.Append(k2, 1, {}, {});
  TickUntil(Role::kPreCandidate);
  EXPECT_FALSE(One<LeaderLost>().disconnected);
  EXPECT_EQ(One<PreVoteStarted>().cause.kind, Cause::kLeaderSilent);
  EXPECT_EQ(One<PreVoteStarted>().cause.last_leader, k2.server);

  lone_.Append(k3, 2, {}, {});
  lone_.core().PeerDisconnected(k3.server);
  lone_.Run();
  EXPECT_TRUE(One<LeaderLost>().disconnected);
  Campaign();
  EXPECT_EQ(One<ElectionStarted>().cause.kind, Cause::kLeaderDisconnected);
  EXPECT_EQ(One<ElectionStarted>().cause.last_leader, k3.server);

  lone_.Append(k2, 4, {}, {});
  lone_.Step({.type = MessageType::kTimeoutNow, .from = k2, .term = Term(4)});
  EXPECT_EQ(One<ElectionStarted>().cause.kind, Cause::kTransfer);
  EXPECT_EQ(One<ElectionStarted>().cause.last_leader, k2.server);
}

TEST_F(CoreEvents, FailedRoundsAreReported) {
  lone_.Start();
  TickUntil(Role::kPreCandidate);
  lone_.Step({.type = MessageType::kPreVoteReply, .from = k3, .term = Term(1), .reject = true});
  EXPECT_FALSE(One<SteppedDown>().was_leader);
  TickUntil(Role::kPreCandidate);
  lone_.Tick(15);
  EXPECT_TRUE(All<PreVoteStarted>().empty());
  EXPECT_EQ(One<PreVoteFailed>().tally.silent, Servers({2, 3}));

  Campaign();
  TickUntil(Role::kPreCandidate);
  EXPECT_EQ(One<ElectionEnded>().result, ElectionEnded::Result::kTimedOut);
  EXPECT_EQ(One<PreVoteStarted>().cause.kind, Cause::kNoLeaderInTerm);

  Campaign();
  for (const Identity& voter : {k2, k3}) {
    lone_.Step({.type = MessageType::kVoteReply, .from = voter, .term = lone_.core().term(), .reject = true});
  }
  EXPECT_EQ(One<ElectionEnded>().result, ElectionEnded::Result::kLost);
  EXPECT_EQ(One<ElectionEnded>().tally.refused, Servers({2, 3}));
}

TEST_F(CoreEvents, EveryRefusalHasItsReason) {
  const LogEnd end{Term(1), LogIndex(1)};
  lone_.entries = {MakeEntry(1, 1)};
  lone_.Start();
  EXPECT_EQ(Ask(MessageType::kPreVote, k2, 1, end).decision, VoteDecision::kStaleTerm);
  EXPECT_EQ(Ask(MessageType::kPreVote, k2, 2, {}).decision, VoteDecision::kLogBehind);
  EXPECT_EQ(Ask(MessageType::kPreVote, k2, 2, end).decision, VoteDecision::kGranted);
  TickUntil(Role::kPreCandidate);
  EXPECT_EQ(Ask(MessageType::kPreVote, k2, 2, end).decision, VoteDecision::kOwnPreVoteFirst);

  const VoteDecided behind = Ask(MessageType::kVote, k2, 5, {});
  EXPECT_EQ(behind.decision, VoteDecision::kLogBehind);
  EXPECT_EQ(behind.own_log_end, end);
  EXPECT_EQ(Ask(MessageType::kVote, k3, 5, end).decision, VoteDecision::kGranted);
  const VoteDecided second = Ask(MessageType::kVote, k2, 5, end);
  EXPECT_EQ(second.decision, VoteDecision::kAlreadyVoted);
  EXPECT_EQ(second.voted_for, k3.server);
  EXPECT_EQ(Ask(MessageType::kVote, k2, 4, end).decision, VoteDecision::kStaleTerm);

  lone_.Append(k3, 5, end, {});
  const VoteDecided led = Ask(MessageType::kPreVote, k2, 6, end);
  EXPECT_EQ(led.decision, VoteDecision::kLeaderActive);
  EXPECT_EQ(led.leader, k3.server);
}

TEST_F(CoreEvents, AnEventAloneWaitsForTheNextOutput) {
  lone_.Start();
  lone_.Append(k2, 1, {}, {});
  lone_.Step({.type = MessageType::kVote, .from = k3, .term = Term(7)});
  EXPECT_TRUE(lone_.said.events.empty());
  lone_.Append(k2, 1, {}, {});
  EXPECT_EQ(One<VoteDecided>().decision, VoteDecision::kLeaderActive);
  lone_.Append(k2, 1, {}, {MakeEntry(1, 1)}, 1);
  EXPECT_TRUE(lone_.said.events.empty());
}

TEST_F(CoreEvents, EveryStepDownHasItsReason) {
  lone_.Start();
  lone_.LeadEstablished();
  TickUntil(Role::kFollower);
  EXPECT_EQ(One<SteppedDown>().reason, Reason::kQuorumLost);
  EXPECT_EQ(One<SteppedDown>().silent, Servers({2, 3}));
  TickUntil(Role::kPreCandidate);
  EXPECT_EQ(One<PreVoteStarted>().cause.kind, Cause::kSteppedDown);

  lone_.LeadEstablished();
  lone_.Append(k3, 9, {}, {});
  const auto deposed = One<SteppedDown>();
  EXPECT_EQ(deposed.reason, Reason::kHigherTerm);
  EXPECT_TRUE(deposed.was_leader);
  EXPECT_EQ(deposed.peer, k3.server);
  EXPECT_EQ(deposed.new_term, Term(9));

  lone_.LeadEstablished();
  lone_.core().TransferLeadership(k2.server);
  lone_.Step({.type = MessageType::kVote, .from = k2, .term = lone_.core().term() + 1, .transfer = true});
  EXPECT_EQ(One<TransferStarted>().target, k2.server);
  EXPECT_EQ(One<SteppedDown>().reason, Reason::kTransferred);

  lone_.Lead();
  lone_.core().OwnDiskStalled();
  lone_.Run();
  EXPECT_EQ(One<SteppedDown>().reason, Reason::kDiskStalled);

  lone_.LeadEstablished();
  lone_.core().ProposeMembership({MembershipChange::Kind::kRemove, {.identity = lone_.config.self}});
  lone_.Run();
  for (const Identity& voter : {k2, k3}) lone_.Acknowledge(voter, lone_.core().last_index().value());
  EXPECT_EQ(One<SteppedDown>().reason, Reason::kRemoved);
}

TEST_F(CoreEvents, ATruncationNamesTheEntriesAndTheLeader) {
  lone_.entries = {MakeEntry(1, 1), MakeEntry(1, 2), MakeEntry(1, 3)};
  lone_.Start();
  lone_.Append(k3, 2, {Term(1), LogIndex(1)}, {MakeEntry(2, 2)});
  const auto truncated = One<LogTruncated>();
  EXPECT_EQ(truncated.first, LogIndex(2));
  EXPECT_EQ(truncated.last, LogIndex(3));
  EXPECT_EQ(truncated.leader, k3.server);
}

}  // namespace
}  // namespace synod::consensus
