// Z6: the evidence that real servers are hard to bring to give.
#include "coordinator/migration/mirror/cutover_proof.h"

#include <gtest/gtest.h>

namespace synod::mirror {
namespace {

using Answer = zkobserver::Vote::State;

// The last does not vote.
SourceServers FourServers() {
  return {{1, "a", 1, 2, "", true}, {2, "b", 1, 2, "", true}, {3, "c", 1, 2, "", true}, {4, "d", 1, 2, "", false}};
}
absl::StatusOr<SourceRoles> RolesWith(zkobserver::Vote third, const std::vector<int64_t>& stopped = {}) {
  return FindRoles(FourServers(), {{Answer::kFollowing, 2, 7}, {Answer::kLeading, 2, 7}, third, {}}, 7, stopped);
}

TEST(CutoverProof, EveryVoterMustBeSeenInTheLeadersEpoch) {
  const SourceRoles roles = RolesWith({Answer::kFollowing, 2, 7}).value();
  EXPECT_EQ(roles.all.at(0).id, 2);
  EXPECT_EQ(roles.all.size(), 4);
  EXPECT_EQ(roles.followers.size(), 2);
  for (const Answer state :
       {Answer::kUnreachable, Answer::kSilent, Answer::kClosed, Answer::kLooking, Answer::kLeading}) {
    EXPECT_FALSE(RolesWith({state, 2, 7}).ok());
  }
  EXPECT_FALSE(RolesWith({Answer::kFollowing, 1, 8}).ok());
  EXPECT_EQ(RolesWith({Answer::kClosed}, {3}).value().other_voters.size(), 2);
  EXPECT_FALSE(RolesWith({Answer::kSilent}, {3}).ok());
  EXPECT_FALSE(FindRoles({FourServers()[0]}, {{Answer::kLeading, 1, 7}}, 7, {}).ok());
}

TEST(CutoverProof, AFrozenServerIsSilentButNotStoppedAndMayHaveLed) {
  const Votes frozen = {{Answer::kSilent}, {Answer::kClosed}, {}, {}};
  EXPECT_TRUE(CheckNoneAnswers(FourServers(), frozen).ok());
  EXPECT_EQ(CheckStopped(FourServers(), frozen).message(), "still running or only frozen: server 1 (a:1)");
  EXPECT_FALSE(CheckNoneLeads(FourServers(), frozen).ok());
}

TEST(CutoverProof, ThePingCarriesTheLastCommitOrTheStartOfTheEpoch) {
  const int64_t start = zkobserver::EpochStart(7);
  EXPECT_TRUE(CheckNothingOpen(start, start - 100, 7).ok());
  EXPECT_TRUE(CheckNothingOpen(start + 4, start + 4, 7).ok());
  EXPECT_FALSE(CheckNothingOpen(start + 1, start - 100, 7).ok());
}

TEST(CutoverProof, OnlyVotersCountTowardsTheMajorityOfDirectories) {
  EXPECT_TRUE(CheckMajority(FourServers(), {3, -1}).ok());
  EXPECT_FALSE(CheckMajority(FourServers(), {1, 4}).ok());
}

TEST(CutoverProof, TheDirectoriesOfHalfTheVotersAreTooFew) {
  EXPECT_EQ(CheckMajority(FourServers(), {1}).message(),
            "the last commits can be missing from 1 of 3 voters; give the directories of at least 2");
  SourceServers four_voters = FourServers();
  four_voters.back().voter = true;
  EXPECT_FALSE(CheckMajority(four_voters, {1, 2}).ok());
  EXPECT_TRUE(CheckMajority(four_voters, {1, 2, 4}).ok());
}

}  // namespace
}  // namespace synod::mirror
