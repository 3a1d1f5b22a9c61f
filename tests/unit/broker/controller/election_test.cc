// Rule B3: who may lead, and who stays in the in-sync set.
#include "broker/controller/election.h"

#include <algorithm>

#include "broker/cluster/disk_report.h"
#include "broker/cluster/reachability.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace synod::broker::controller {
namespace {

using cluster::PartitionInfo;
using cluster::PartitionState;
using ::testing::ElementsAre;

constexpr BrokerId kN{1};
constexpr BrokerId kM{2};
constexpr BrokerId kK{3};

Registration Life(int64_t czxid, const char* disk = "disk") { return {czxid, disk}; }

class ElectionTest : public ::testing::Test {
 protected:
  // All three registered and in sync, N leads under epoch 5.
  ElectionTest() {
    partition_.replicas = {kN, kM, kK};
    for (const BrokerId id : partition_.replicas) {
      Register(id, 10 + id.value());
      state().registrations[id] = Life(10 + id.value());
    }
    state().isr = partition_.replicas;
    state().leader = kN;
    state().leader_epoch = LeaderEpoch(5);
  }
  PartitionState& state() {
    if (!partition_.state.has_value()) partition_.state.emplace();
    return *partition_.state;
  }
  void Register(BrokerId id, int64_t czxid, const char* disk = "disk") {
    brokers_[id].id = id;
    brokers_[id].registration = Life(czxid, disk);
  }
  void KeepInSync(std::vector<BrokerId> isr) {
    state().isr = std::move(isr);
    std::erase_if(state().registrations, [this](const auto& r) {
      return std::find(state().isr.begin(), state().isr.end(), r.first) == state().isr.end();
    });
  }
  std::optional<PartitionState> Next() { return NextState(partition_, brokers_, rules_); }

  PartitionInfo partition_;
  Brokers brokers_;
  ElectionRules rules_;
};

TEST_F(ElectionTest, NothingChangesNothing) { EXPECT_EQ(Next(), std::nullopt); }

// B48, B50
class CutElectionTest : public ElectionTest {
 protected:
  void Report(BrokerId reporter, std::vector<BrokerId> unreachable) {
    brokers_[reporter].disks.unreachable = std::move(unreachable);
  }
  BrokerId Leader(int32_t min_insync_replicas = 2) {
    TopicSettings settings;
    settings.min_insync_replicas = min_insync_replicas;
    rules_.isolated = cluster::IsolatedReplicas(partition_, brokers_, settings);
    if (std::optional<PartitionState> next = Next()) state() = *std::move(next);
    return state().leader;
  }
};

TEST_F(CutElectionTest, ALeaderThatNobodyReachesIsReplacedAndNotPreferredUntilAllDo) {
  Report(kM, {kN});
  EXPECT_EQ(Leader(), kN);
  Report(kK, {kN});
  EXPECT_EQ(Leader(), kM);
  EXPECT_THAT(state().isr, ElementsAre(kN, kM, kK));
  rules_.preferred = true;
  Report(kM, {});
  EXPECT_EQ(Leader(), kM);
  Report(kK, {});
  EXPECT_EQ(Leader(), kN);
}

TEST_F(CutElectionTest, AReportDoesNotCountAgainstALaterRegistration) {
  for (const BrokerId reporter : {kM, kK}) {
    Report(reporter, {kN});
    brokers_[reporter].disks.unreachable_czxid = 11;
    brokers_[reporter].disks =
        cluster::DecodeDiskReport(cluster::Parsed::parse(cluster::EncodeDiskReport(brokers_[reporter].disks).dump()));
  }
  EXPECT_THAT(cluster::IsolatedReplicas(partition_, brokers_, TopicSettings()), ElementsAre(kN));
  Register(kN, 20);
  EXPECT_THAT(cluster::IsolatedReplicas(partition_, brokers_, TopicSettings()), ElementsAre());
}

TEST_F(CutElectionTest, ItStaysIfTheFollowersCannotGoOnWithoutIt) {
  Report(kM, {kN, kK});
  Report(kK, {kN});
  EXPECT_EQ(Leader(), kN);
  Report(kM, {kN});
  EXPECT_EQ(Leader(/*min_insync_replicas=*/3), kN);
  brokers_[kK].disks.directories["/logs"] = "full";
  EXPECT_EQ(Leader(), kN);
}

// Otherwise the reassignment would wait for a handover that nobody begins.
TEST_F(CutElectionTest, TheEndOfAReassignmentDoesNotChooseAnIsolatedReplicaEither) {
  partition_.slow = {kN, kK};
  Report(kN, {kM});
  Report(kK, {kM});
  ASSERT_EQ(Leader(), kN);
  partition_.removing = {kK};
  const std::optional<PartitionInfo> finished = FinishReassignment(partition_, brokers_, TopicSettings());
  ASSERT_TRUE(finished.has_value());
  EXPECT_EQ(finished->state->leader, kN);
}

TEST_F(CutElectionTest, TheLeadersOwnReportDoesNotReplaceIt) {
  Report(kN, {kM, kK});
  EXPECT_EQ(Leader(), kN);
}

TEST_F(CutElectionTest, ALeaderThatANewReplicaCannotReachHandsOverOnce) {
  const BrokerId added(9);
  partition_.replicas.push_back(added);
  partition_.adding = {added};
  brokers_[added].id = added;
  Report(added, {kN});
  EXPECT_EQ(Leader(), kM);
  rules_.preferred = true;
  EXPECT_EQ(Leader(), kM);
  Report(added, {kN, kM, kK});
  EXPECT_EQ(Leader(), kM);
}

TEST_F(CutElectionTest, IfAllReplicasAreNeededTheOneThatReachesAllLeads) {
  Report(kM, {kN});
  EXPECT_EQ(Leader(/*min_insync_replicas=*/3), kK);
}

TEST_F(ElectionTest, B3DeadFollowerLeavesTheInSyncSet) {
  brokers_.erase(kM);
  const auto next = Next();
  ASSERT_TRUE(next.has_value());
  EXPECT_EQ(next->leader, kN);
  EXPECT_THAT(next->isr, ElementsAre(kN, kK));
  EXPECT_EQ(next->leader_epoch, LeaderEpoch(6));
  EXPECT_EQ(next->registrations.size(), 2u);
}

TEST_F(ElectionTest, B3DeadLeaderIsFollowedByTheFirstInSyncInAssignmentOrder) {
  brokers_.erase(kN);
  state().isr = {kK, kM, kN};  // whatever order is written there
  EXPECT_EQ(Next()->leader, kM);
  EXPECT_THAT(Next()->isr, ElementsAre(kM, kK));
  KeepInSync({kN, kK});
  EXPECT_EQ(Next()->leader, kK) << "M is not in sync";
}

TEST_F(ElectionTest, B3RestartedLeaderMayLeadAgainUnderANewEpochOnly) {
  Register(kN, 99);
  EXPECT_EQ(Next()->leader, kM) << "whoever did not restart comes first";
  KeepInSync({kN});
  const auto next = Next();
  EXPECT_EQ(next->leader, kN);
  EXPECT_EQ(next->leader_epoch, LeaderEpoch(6));
  EXPECT_EQ(next->registrations.at(kN), Life(99));
  EXPECT_THAT(next->isr, ElementsAre(kN));
}

TEST_F(ElectionTest, B3RestartedFollowerEarnsItsMembershipAnew) {
  Register(kM, 99);
  EXPECT_THAT(Next()->isr, ElementsAre(kN, kK));
}

TEST_F(ElectionTest, B3WipedDiskIsNeverEligible) {
  Register(kN, 99, "new disk");
  EXPECT_EQ(Next()->leader, kM);
  KeepInSync({kN});
  auto next = Next();
  EXPECT_EQ(next->leader, kNoBroker);
  EXPECT_THAT(next->isr, ElementsAre(kN)) << "never empty";
  EXPECT_EQ(next->registrations.at(kN), Life(11)) << "or the wipe would be forgotten";
  state() = *next;
  EXPECT_EQ(Next(), std::nullopt) << "nothing to write again and again";
  Register(kN, 100);
  EXPECT_EQ(Next()->leader, kN) << "the old disk is back";
}

TEST_F(ElectionTest, NobodyOutsideTheInSyncSetLeadsUnlessUncleanIsAllowed) {
  KeepInSync({kN});
  brokers_.erase(kN);
  EXPECT_EQ(Next()->leader, kNoBroker);
  rules_.unclean = true;
  EXPECT_EQ(Next()->leader, kM);
  EXPECT_THAT(Next()->isr, ElementsAre(kM));
  EXPECT_EQ(Next()->registrations.size(), 1u);
  Register(kN, 99);
  EXPECT_EQ(Next()->leader, kN) << "clean if possible";
  brokers_.clear();
  EXPECT_EQ(Next()->leader, kNoBroker);
}

TEST_F(ElectionTest, LeavingBrokersAreChosenLast) {
  brokers_[kN].leaving = true;
  EXPECT_EQ(Next()->leader, kM);
  EXPECT_THAT(Next()->isr, ElementsAre(kM, kK));
  brokers_[kM].leaving = true;
  EXPECT_EQ(Next()->leader, kK);
  brokers_[kK].leaving = true;
  EXPECT_EQ(Next(), std::nullopt) << "all leave: as it is until they are gone";
}

TEST_F(ElectionTest, LeavingLeaderHandsOverOnlyToWhoIsInSyncNow) {
  brokers_[kN].leaving = true;
  KeepInSync({kN, kM});
  Register(kM, 99);
  EXPECT_EQ(Next(), std::nullopt);
}

// Both may have died, the one still registered first, and the other may come back with the only copy.
TEST_F(ElectionTest, B3NobodyIsLeftAloneInSyncOnTheWordOfARegistration) {
  KeepInSync({kN, kM});
  brokers_.erase(kM);
  EXPECT_EQ(Next(), std::nullopt) << "for the leader to judge";
  Register(kM, 12);
  brokers_.erase(kN);
  const auto next = Next();
  EXPECT_EQ(next->leader, kM);
  EXPECT_THAT(next->isr, ElementsAre(kN, kM));
  EXPECT_EQ(next->registrations.at(kN), Life(11));
  Register(kN, 99, "new disk");
  EXPECT_THAT(Next()->isr, ElementsAre(kM)) << "what it had is gone for certain";
}

TEST_F(ElectionTest, B10TheMarkOfALostReplicaStaysUntilTheLeaderProvesToBeAlive) {
  KeepInSync({kN, kM});
  state().leader = kNoBroker;
  state().registrations[kN] = Life(0, "lost");
  const auto next = Next();
  EXPECT_EQ(next->leader, kM);
  EXPECT_THAT(next->isr, ElementsAre(kN, kM));
  EXPECT_EQ(next->registrations.at(kN), Life(0, "lost"));
}

TEST_F(ElectionTest, PreferredLeaderComesBackOnlyInSync) {
  state().leader = kM;
  EXPECT_EQ(Next(), std::nullopt);
  rules_.preferred = true;
  EXPECT_EQ(Next()->leader, kN);
  Register(kN, 99);
  EXPECT_EQ(Next()->leader, kM);
}

TEST_F(ElectionTest, WhoDidNotRestartLeads) {
  Register(kN, 99);
  EXPECT_EQ(Next()->leader, kM);
  Register(kM, 98);
  Register(kK, 97);
  EXPECT_EQ(Next()->leader, kN);
}

TEST_F(ElectionTest, CancelledReassignmentTakesOutWhoIsNoReplica) {
  partition_.replicas = {kN, kM};
  EXPECT_THAT(Next()->isr, ElementsAre(kN, kM));
  state().leader = kK;
  EXPECT_EQ(Next()->leader, kN);
  KeepInSync({kK});
  EXPECT_EQ(Next(), std::nullopt) << "nobody else has the data yet";
}

TEST_F(ElectionTest, NewPartitionBeginsWithThoseThatAreThere) {
  partition_.state.reset();
  brokers_.erase(kN);
  const auto first = FirstState(partition_, brokers_, LeaderEpoch(7));
  EXPECT_EQ(first->leader, kM);
  EXPECT_EQ(first->leader_epoch, LeaderEpoch(7));
  EXPECT_THAT(first->isr, ElementsAre(kM, kK));
  EXPECT_EQ(first->registrations.at(kK), Life(13));
  EXPECT_EQ(FirstState(partition_, {}, LeaderEpoch(7)), std::nullopt);
}

TEST_F(ElectionTest, B3PartitionThatOneReplicaBeganAndNeverUsedBeginsAnewWithoutIt) {
  // N is registered, and dead. It comes back with an empty disk.
  Brokers there = brokers_;
  there.erase(kM);
  there.erase(kK);
  state() = *FirstState(partition_, there, LeaderEpoch(7));
  EXPECT_EQ(Next(), std::nullopt) << "N may live";
  Register(kN, 99, "another disk");
  brokers_.erase(kK);
  const auto next = Next();
  ASSERT_TRUE(next.has_value());
  EXPECT_EQ(next->leader, kN);
  EXPECT_THAT(next->isr, ElementsAre(kN, kM));
  EXPECT_EQ(next->leader_epoch, LeaderEpoch(8));
  EXPECT_FALSE(next->unused) << "with two in sync, one of them proves the other wrong";

  state().unused = false;  // N took records before it died
  EXPECT_EQ(Next()->leader, kNoBroker);
}

TEST_F(ElectionTest, ReassignmentWaitsForAReplicaThatStaysIfTheReplicationFactorFalls) {
  partition_.replicas = {kK, kM, kN};
  partition_.adding = {kK};
  partition_.removing = {kN};
  KeepInSync({kN, kK});
  brokers_.erase(kM);
  const auto after = FinishReassignment(partition_, brokers_, {});
  ASSERT_TRUE(after.has_value());
  EXPECT_THAT(after->replicas, ElementsAre(kK, kM));
  EXPECT_EQ(after->state->leader, kK);
  partition_.adding.clear();
  EXPECT_EQ(FinishReassignment(partition_, brokers_, {}), std::nullopt);
}

TEST_F(ElectionTest, B21ReassignmentDoesNotRelyOnABrokerThatIsShuttingDown) {
  partition_.adding = {kK};
  partition_.removing = {kN};
  TopicSettings settings;
  settings.min_insync_replicas = 2;
  EXPECT_TRUE(FinishReassignment(partition_, brokers_, settings).has_value());
  brokers_[kM].leaving = true;
  EXPECT_EQ(FinishReassignment(partition_, brokers_, settings), std::nullopt);
}

TEST_F(ElectionTest, B21RemovingAReplicaThatIsNotInSyncBeginsAnEpoch) {
  partition_.removing = {kK};
  KeepInSync({kN, kM});
  EXPECT_EQ(FinishReassignment(partition_, brokers_, {})->state->leader_epoch, LeaderEpoch(6));
}

TEST_F(ElectionTest, B21B45ReassignmentKeepsAnAbsentReplicaThatMayFillAGap) {
  partition_.removing = {kK};
  brokers_[kN].disks.gaps.replicas = 1;
  EXPECT_TRUE(FinishReassignment(partition_, brokers_, {}).has_value());
  KeepInSync({kN, kM});
  brokers_.erase(kK);
  EXPECT_EQ(FinishReassignment(partition_, brokers_, {}), std::nullopt);
  brokers_[kN].disks.gaps = {};
  EXPECT_TRUE(FinishReassignment(partition_, brokers_, {}).has_value());
}

TEST_F(ElectionTest, ReassignmentEndsWhenAllThatStayAreInSync) {
  partition_.replicas = {kK, kM, kN};  // the new ones, then who goes
  partition_.adding = {kK};
  partition_.removing = {kN};
  KeepInSync({kN, kM});
  EXPECT_EQ(FinishReassignment(partition_, brokers_, {}), std::nullopt);
  state().isr.push_back(kK);
  state().registrations[kK] = Life(13);
  const auto after = FinishReassignment(partition_, brokers_, {});
  ASSERT_TRUE(after.has_value());
  EXPECT_THAT(after->replicas, ElementsAre(kK, kM));
  EXPECT_TRUE(after->adding.empty() && after->removing.empty());
  EXPECT_EQ(after->state->leader, kK);
  EXPECT_THAT(after->state->isr, ElementsAre(kK, kM));
  EXPECT_EQ(after->state->leader_epoch, LeaderEpoch(6));
  Register(kK, 99);
  EXPECT_EQ(FinishReassignment(partition_, brokers_, {}), std::nullopt);
}

TEST_F(ElectionTest, B23OfflineLeaderIsReplacedAndLeavesTheInSyncSet) {
  partition_.offline = {kN};
  EXPECT_FALSE(InSyncNow(partition_, brokers_[kN]));
  EXPECT_EQ(Next().value().leader, kM);
  EXPECT_THAT(Next().value().isr, ElementsAre(kM, kK));
  EXPECT_THAT(FirstState(partition_, brokers_, LeaderEpoch(0)).value().isr, ElementsAre(kM, kK));
}

TEST_F(ElectionTest, B23LastCopyStaysInSyncWhileOfflineAndThenLeadsInANewEpoch) {
  KeepInSync({kN});
  partition_.offline = {kN};
  state() = Next().value();
  EXPECT_EQ(state().leader, kNoBroker);
  EXPECT_THAT(state().isr, ElementsAre(kN));
  EXPECT_EQ(Next(), std::nullopt);
  partition_.offline = {};
  EXPECT_EQ(Next().value().leader, kN);
  EXPECT_EQ(Next().value().leader_epoch, LeaderEpoch(7));
}

TEST_F(ElectionTest, B23SlowLeaderIsReplacedAndStaysInSync) {
  partition_.slow = {kN, kM};
  state() = Next().value();
  EXPECT_EQ(state().leader, kK);
  EXPECT_THAT(state().isr, ElementsAre(kN, kM, kK)) << "only the leader drops slow replicas";
  rules_.preferred = true;
  EXPECT_EQ(Next(), std::nullopt);
  partition_.slow = {};
  EXPECT_EQ(Next().value().leader, kN);
}

TEST_F(ElectionTest, B23LeaderStaysWhileAllDisksAreSlow) {
  partition_.slow = {kN, kM, kK};
  rules_.preferred = true;
  for (const BrokerId leader : partition_.replicas) {
    state().leader = leader;
    EXPECT_EQ(Next(), std::nullopt) << leader;
  }
}

TEST_F(ElectionTest, B23LastCopyLeadsAlthoughSlowAndInMaintenance) {
  KeepInSync({kN});
  partition_.slow = {kN};
  brokers_[kN].maintenance = true;
  rules_.unclean = true;
  EXPECT_EQ(Next(), std::nullopt);
}

TEST_F(ElectionTest, BrokerInMaintenanceStaysInSyncAndLeadsOnlyIfNoHealthyReplicaCan) {
  brokers_[kN].maintenance = true;
  EXPECT_EQ(FirstState(partition_, brokers_, LeaderEpoch(0)).value().leader, kM);
  state() = Next().value();
  EXPECT_EQ(state().leader, kM);
  EXPECT_THAT(state().isr, ElementsAre(kN, kM, kK));
  rules_.preferred = true;
  EXPECT_EQ(Next(), std::nullopt);
  partition_.slow = {kM, kK};
  EXPECT_EQ(Next().value().leader, kN);
}

}  // namespace
}  // namespace synod::broker::controller
