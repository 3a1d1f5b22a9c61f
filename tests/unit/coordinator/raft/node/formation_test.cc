#include "coordinator/raft/node/formation.h"

#include <gtest/gtest.h>

namespace synod::node {
namespace {

using consensus::Identity;
using consensus::MemberRole;

std::vector<Seed> ThreeSeeds() {
  return {{ServerId(1), MemberRole::kVoter, "h1:1"},
          {ServerId(2), MemberRole::kVoter, "h2:1"},
          {ServerId(3), MemberRole::kVoter, "h3:1"}};
}

Identity Id(uint32_t server, uint64_t storage) { return {ServerId(server), StorageId(storage)}; }

interfaces::PeerHello Hello(Identity identity, EnsembleId ensemble = EnsembleId(0), bool empty = true) {
  interfaces::PeerHello hello;
  hello.identity = identity;
  hello.ensemble = ensemble;
  hello.empty = empty;
  hello.seed_hash = SeedHash(ThreeSeeds());
  return hello;
}

Formation Make(Identity self, bool without_peers = false) { return Formation(self, "a", ThreeSeeds(), without_peers); }

// D10
TEST(Formation, WaitsUntilAllConfiguredVotersAnswered) {
  Formation formation = Make(Id(1, 11));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Heard(Hello(Id(2, 22)));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Heard(Hello(Id(3, 33)));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kForm);
  formation.Lost(ServerId(2));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
}

// D10, counterexample 16
TEST(Formation, AllWhoFormFormTheSameEnsemble) {
  Formation one = Make(Id(1, 11));
  one.Heard(Hello(Id(2, 22)));
  one.Heard(Hello(Id(3, 33)));
  Formation three = Make(Id(3, 33));
  three.Heard(Hello(Id(1, 11)));
  three.Heard(Hello(Id(2, 22)));
  EXPECT_EQ(one.Decide().ensemble, three.Decide().ensemble);
  EXPECT_EQ(one.Decide().configuration, three.Decide().configuration);
}

TEST(Formation, AnotherStorageMakesAnotherEnsemble) {
  Formation one = Make(Id(1, 11));
  one.Heard(Hello(Id(2, 22)));
  one.Heard(Hello(Id(3, 33)));
  Formation other = Make(Id(1, 12));
  other.Heard(Hello(Id(2, 22)));
  other.Heard(Hello(Id(3, 33)));
  EXPECT_NE(one.Decide().ensemble, other.Decide().ensemble);
}

// D10, counterexample 22
TEST(Formation, NeverFormsBesideAnEnsembleThatExists) {
  Formation formation = Make(Id(1, 11));
  interfaces::PeerHello member = Hello(Id(2, 22), EnsembleId(7), false);
  member.configuration.members = {{Id(2, 22), MemberRole::kVoter, ""}};
  formation.Heard(member);
  formation.Heard(Hello(Id(3, 33)));
  FormationDecision decision = formation.Decide();
  EXPECT_EQ(decision.kind, FormationDecision::Kind::kGuest);
  EXPECT_EQ(decision.ensemble, EnsembleId(7));
  EXPECT_TRUE(decision.configuration.members.empty());
}

// D10: a founding member that crashed before it wrote
TEST(Formation, AStorageListedInTheConfigurationTakesItsPlaceEvenWhenEmpty) {
  Formation formation = Make(Id(1, 11));
  interfaces::PeerHello member = Hello(Id(2, 22), EnsembleId(7), false);
  member.configuration.members = {{Id(1, 11), MemberRole::kVoter, ""}, {Id(2, 22), MemberRole::kVoter, ""}};
  formation.Heard(member);
  FormationDecision decision = formation.Decide();
  EXPECT_EQ(decision.kind, FormationDecision::Kind::kMember);
  EXPECT_EQ(decision.configuration, member.configuration);
}

TEST(Formation, WaitsWhenOnlyAGuestOfAnEnsembleAnswers) {
  Formation formation = Make(Id(1, 11));
  formation.Heard(Hello(Id(2, 22), EnsembleId(7), false));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
}

TEST(Formation, WaitsBetweenTwoEnsembles) {
  Formation formation = Make(Id(1, 11));
  formation.Heard(Hello(Id(2, 22), EnsembleId(7), false));
  formation.Heard(Hello(Id(3, 33), EnsembleId(8), false));
  FormationDecision decision = formation.Decide();
  EXPECT_EQ(decision.kind, FormationDecision::Kind::kWait);
  EXPECT_FALSE(decision.reason.empty());
}

// A member of an ensemble in which it is the only voter.
interfaces::PeerHello Founder(uint32_t server, uint64_t ensemble, uint64_t lineage = 0, int64_t floor = 0) {
  interfaces::PeerHello hello = Hello(Id(server, server), EnsembleId(ensemble), false);
  hello.configuration.members = {{hello.identity, MemberRole::kVoter, ""}};
  hello.lineage = {EnsembleId(lineage), Zxid(floor), {}, {}};
  return hello;
}

TEST(Formation, PrefersTheSuccessorAndNeverReturnsToItsPredecessor) {  // K4
  Formation formation = Make(Id(1, 11), true);
  formation.Heard(Founder(2, 7));
  formation.Heard(Founder(3, 8, 7, 100));
  EXPECT_EQ(formation.Decide().ensemble, EnsembleId(8));
  EXPECT_EQ(formation.Decide().lineage, Founder(3, 8, 7, 100).lineage);
  formation.Advance(absl::Hours(1));
  for (const uint32_t lost : {3u, 2u}) {
    formation.Lost(ServerId(lost));
    EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  }
}

TEST(Formation, DoesNotJoinAnEnsembleThatHasNoQuorum) {  // K4
  Formation formation = Make(Id(1, 11));
  interfaces::PeerHello survivor = Founder(2, 7);
  survivor.configuration.members.push_back({Id(3, 3), MemberRole::kVoter, ""});
  formation.Heard(survivor);
  formation.Heard(Hello(Id(3, 33)));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  survivor.identity = Id(3, 3);
  formation.Heard(survivor);
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kGuest);
}

TEST(Formation, AnObserverJoinsWhenItReachesOneVoter) {  // D10
  std::vector<Seed> seeds = ThreeSeeds();
  seeds.push_back({ServerId(4), MemberRole::kLearner, "h4:1"});
  Formation formation(Id(4, 44), "a", seeds, false);
  interfaces::PeerHello leader = Founder(1, 7);
  for (const uint32_t other : {2u, 3u})
    leader.configuration.members.push_back({Id(other, other), MemberRole::kVoter, ""});
  formation.Heard(leader);
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kGuest);
}

TEST(Formation, WithEnsembleIdNeverFormsAndJoinsOnlyThatLineage) {  // M8
  Formation formation(Id(1, 11), "a", ThreeSeeds(), true, false, {.lineage = EnsembleId(7)});
  formation.Heard(Hello(Id(2, 22)));
  formation.Heard(Hello(Id(3, 33)));
  formation.Advance(absl::Hours(1));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Heard(Founder(2, 9));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Heard(Founder(3, 8, 7, 100));
  EXPECT_EQ(formation.Decide().ensemble, EnsembleId(8));
}

TEST(Formation, ASingleServerThatMayHaveGrownListensBeforeItForms) {  // M8
  Formation formation(Id(1, 11), "a", {ThreeSeeds()[0]}, false, false, {.lineage = {}, .listen_first = true});
  formation.Advance(absl::Milliseconds(1999));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Advance(absl::Milliseconds(1));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kForm);
}

TEST(Lineage, OnlyALaterEnsembleOfTheSameLineageSupersedes) {  // K4
  const interfaces::Lineage first, second = Founder(1, 8, 7, 100).lineage, third = Founder(1, 9, 7, 200).lineage;
  const interfaces::Lineage fenced = first.AfterMeeting(EnsembleId(7), EnsembleId(8), second);
  EXPECT_EQ(fenced.successor, EnsembleId(8));
  EXPECT_EQ(first.AfterMeeting(EnsembleId(7), EnsembleId(7), fenced), fenced);  // from a fenced fellow member
  EXPECT_EQ(second.AfterMeeting(EnsembleId(8), EnsembleId(7), fenced), second);
  EXPECT_EQ(second.AfterMeeting(EnsembleId(8), EnsembleId(9), third).successor, EnsembleId(9));
  EXPECT_EQ(third.AfterMeeting(EnsembleId(9), EnsembleId(8), second), third);
  EXPECT_EQ(first.AfterMeeting(EnsembleId(6), EnsembleId(8), second), first);
}

// D10: wiped is not new
TEST(Formation, AWipedServerNeverForms) {
  Formation formation(Id(1, 11), "a", ThreeSeeds(), false, /*wiped=*/true);
  formation.Heard(Hello(Id(2, 22)));
  formation.Heard(Hello(Id(3, 33)));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
}

// D11
TEST(Formation, RefusesPeersStartedWithOtherServerLines) {
  Formation formation = Make(Id(1, 11));
  formation.Heard(Hello(Id(2, 22)));
  interfaces::PeerHello other = Hello(Id(3, 33));
  other.seed_hash = 1;
  formation.Heard(other);
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
}

TEST(Formation, TheOperatorsFlagFormsWithWhoAnswered) {
  Formation formation = Make(Id(1, 11), true);
  formation.Heard(Hello(Id(2, 22)));
  formation.Advance(absl::Seconds(2));
  FormationDecision decision = formation.Decide();
  EXPECT_EQ(decision.kind, FormationDecision::Kind::kForm);
  EXPECT_EQ(decision.configuration.VoterCount(), 2u);
}

// D10
TEST(Formation, WithTheFlagAServerListensOneSecondLongerForEachLowerId) {
  for (const uint32_t server : {1u, 2u, 3u}) {
    Formation formation = Make(Id(server, 11), true);
    EXPECT_FALSE(formation.AboutToFormAlone());
    formation.Advance(absl::Seconds(1 + server) - absl::Milliseconds(1));
    EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait) << server;
    EXPECT_TRUE(formation.AboutToFormAlone());
    formation.Advance(absl::Milliseconds(1));
    EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kForm) << server;
  }
}

// D10
TEST(Formation, AHelloOfALowerIdRestartsTheWait) {
  Formation formation = Make(Id(2, 22), true);
  formation.Advance(absl::Milliseconds(2900));
  formation.Heard(Hello(Id(1, 11)));
  EXPECT_FALSE(formation.AboutToFormAlone());
  formation.Advance(absl::Milliseconds(2900));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
}

// D10
TEST(Formation, WithTheFlagAllVotersFormAtOnceWhenAllAnswer) {
  Formation formation = Make(Id(3, 33), true);
  formation.Heard(Hello(Id(1, 11)));
  formation.Heard(Hello(Id(2, 22)));
  EXPECT_EQ(formation.Decide().configuration.VoterCount(), 3u);
}

// D10
TEST(Formation, TheFlagFormsWithoutPeersThatLostTheirDataToo) {
  Formation formation(Id(1, 11), "a", ThreeSeeds(), true, /*wiped=*/true);
  formation.Heard(Hello(Id(2, 22), EnsembleId(0), /*empty=*/false));
  formation.Heard(Hello(Id(3, 33), EnsembleId(0), /*empty=*/false));
  EXPECT_EQ(formation.Decide().kind, FormationDecision::Kind::kWait);
  formation.Advance(absl::Seconds(2));
  EXPECT_EQ(formation.Decide().configuration.VoterCount(), 1u);
}

}  // namespace
}  // namespace synod::node
