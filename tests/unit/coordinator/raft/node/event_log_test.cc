#include "coordinator/raft/node/event_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "coordinator/base/server_number.h"

namespace synod::node {
namespace {

class EventLogTest : public ::testing::Test {
 protected:
  using Cause = consensus::ElectionCause::Kind;
  using Decision = consensus::VoteDecision;
  using Reason = consensus::SteppedDown::Reason;

  // The line that the event adds at INFO or above; empty if there is none.
  std::string Line(const consensus::Event& event) {
    const size_t before = lines_.size();
    log_.OnEvent(event, now_);
    return lines_.size() == before ? "" : lines_.back();
  }
  consensus::VoteDecided Vote(bool pre_vote, uint64_t term, Decision decision) const {
    return {pre_vote, two_, Term(term), decision, {Term(2), LogIndex(7)}, Term(4), end_, zero_, one_};
  }

  const ServerId zero_ = ServerWithNumber(0);
  const ServerId one_{1};
  const ServerId two_{2};
  const consensus::LogEnd end_{Term(3), LogIndex(9)};
  absl::Duration now_;
  std::vector<std::string> lines_;
  EventLog log_{[this](EventLog::Level level, const std::string& text) {
    if (level != EventLog::Level::kDebug) lines_.push_back((level == EventLog::Level::kWarn ? "WARN " : "") + text);
  }};
};

TEST_F(EventLogTest, AnElectionNamesItsCauseAndItsVoters) {
  EXPECT_EQ(Line(consensus::PreVoteStarted{Term(5), {Cause::kLeaderDisconnected, zero_}, end_}),
            "starting a pre-vote for term 5: the connection to the leader, server 0, was lost; the log ends at index 9 "
            "of term 3");
  EXPECT_EQ(Line(consensus::ElectionStarted{Term(5), {Cause::kLeaderSilent, zero_}, end_, {one_, two_}}),
            "starting an election for term 5: the leader, server 0, sent nothing within the election timeout; the log "
            "ends at index 9 of term 3; pre-vote granted by servers 1, 2");
  EXPECT_EQ(
      Line(consensus::ElectionEnded{Term(5), consensus::ElectionEnded::Result::kTimedOut, {{one_}, {two_}, {zero_}}}),
      "timed out in the election for term 5: granted by server 1; refused by server 2; no answer from server 0");
}

TEST_F(EventLogTest, ARefusalNamesItsReason) {
  EXPECT_EQ(Line(Vote(false, 4, Decision::kGranted)), "granted a vote to server 2 for term 4");
  EXPECT_EQ(Line(Vote(false, 4, Decision::kAlreadyVoted)),
            "refused a vote to server 2 for term 4: this server already voted for server 0 in that term");
  EXPECT_EQ(Line(Vote(false, 3, Decision::kStaleTerm)),
            "refused a vote to server 2 for term 3: its term is stale, this server is already in term 4");
  EXPECT_EQ(Line(Vote(true, 5, Decision::kLeaderActive)),
            "refused a pre-vote to server 2 for term 5: server 1 is still the active leader of term 4");
  EXPECT_EQ(Line(Vote(true, 5, Decision::kLogBehind)),
            "refused a pre-vote to server 2 for term 5: its log ends at index 7 of term 2, behind this server's at "
            "index 9 of term 3");
}

TEST_F(EventLogTest, AStepDownIsAWarningOnlyIfSomethingIsWrong) {
  EXPECT_EQ(Line(consensus::SteppedDown{Term(4), true, Reason::kHigherTerm, two_, Term(6), {}}),
            "stepping down as leader in term 4: server 2 is in the higher term 6");
  EXPECT_EQ(Line(consensus::SteppedDown{Term(4), true, Reason::kQuorumLost, {}, Term(4), {two_, zero_}}),
            "WARN stepping down as leader in term 4: quorum lost, no answer from servers 2, 0 within the election "
            "timeout");
}

TEST_F(EventLogTest, AnHourOfPreVotesTakesFewLinesAndHidesNoElection) {
  for (; now_ < absl::Hours(1); now_ += absl::Milliseconds(900)) {
    Line(consensus::PreVoteFailed{Term(5), {{one_}, {}, {two_, zero_}}});
    Line(Vote(true, 5, Decision::kLeaderActive));
  }
  EXPECT_THAT(lines_.size(), ::testing::AllOf(::testing::Ge(20u), ::testing::Le(32u)));
  EXPECT_THAT(lines_.back(), ::testing::EndsWith(" similar messages were suppressed)"));
  EXPECT_NE(Line(Vote(true, 5, Decision::kGranted)), "");
  for (uint64_t term = 5; term < 305; ++term) {
    ASSERT_NE(Line(consensus::ElectionStarted{Term(term), {}, end_, {}}), "");
    ASSERT_NE(Line(Vote(false, term, Decision::kGranted)), "");
  }
}

TEST_F(EventLogTest, ALeaderIsAnnouncedAgainOnlyIfItsLossWasLogged) {
  const consensus::RoleChange following{consensus::Role::kFollower, Term(4), two_};
  log_.OnRoleChange(following);
  for (int flap = 0; flap < 5; ++flap) {
    Line(consensus::LeaderLost{Term(4), two_, true});
    log_.OnRoleChange({consensus::Role::kFollower, Term(4), ServerId(0)});
    log_.OnRoleChange(following);
  }
  now_ += absl::Minutes(5);
  Line(consensus::LeaderLost{Term(4), two_, true});
  EXPECT_THAT(lines_, ::testing::ElementsAre(
                          "following server 2 in term 4", "lost the leader of term 4, server 2: the connection closed",
                          "following server 2 in term 4",
                          "lost the leader of term 4, server 2: the connection closed (4 similar messages were "
                          "suppressed)"));
}

TEST_F(EventLogTest, AMembershipChangeNamesTheDifference) {
  const consensus::Member first{{one_, StorageId(0xa)}, consensus::MemberRole::kVoter, "a:1"};
  const consensus::Member second{{zero_, StorageId(0xb)}, consensus::MemberRole::kLearner, "b:1"};
  log_.OnConfiguration({{first}});
  log_.OnConfiguration({{first}});
  log_.OnConfiguration({{first, second}});
  log_.OnConfiguration({{first}});
  EXPECT_THAT(lines_,
              ::testing::ElementsAre(
                  "members of the ensemble: voter 1 (storage 000000000000000a, a:1)",
                  "membership changed: added observer 0 (storage 000000000000000b, b:1); the number of voters is 1",
                  "membership changed: removed observer 0 (storage 000000000000000b, b:1); the number of voters is 1"));
}

}  // namespace
}  // namespace synod::node
