#include "broker/replication/leadership.h"

#include <gtest/gtest.h>

#include "tests/unit/broker/replication/leadership_fixture.h"

namespace synod::broker::replication {
namespace {

TEST_F(LeadershipTest, B6HighWatermarkWaitsForTheSyncedEndOfEveryMember) {
  Leadership leadership = Lead({kLeader, kN, kK});
  leadership.OnSynced(110);
  Fetch(&leadership, kN, 110, 110);
  EXPECT_EQ(leadership.high_watermark(), 100) << "K has not said what it has";
  Fetch(&leadership, kK, 105, 110);
  EXPECT_EQ(leadership.high_watermark(), 105);
}

TEST_F(LeadershipTest, RemovalOfAFollowerThatNeverReachedTheEndNamesNoTime) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 100, 110);
  Fetch(&leadership, kK, 100, 110);
  ASSERT_EQ(Isr(leadership.BeginChange(110, At(1))), (Ids{kLeader, kN, kK}));
  leadership.OnChangeDone(7, 8);
  ASSERT_EQ(Isr(leadership.BeginChange(110, At(2))), (Ids{kLeader, kN}));
  EXPECT_EQ(leadership.RemovalOf(kK).detail,
            "; it is at offset 100 of 110 and has not reached the end of the log in this leader epoch");
}

TEST_F(LeadershipTest, AFollowerThatWasRemovedForLaggingMustFetchAgainToJoin) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 100, 110);
  ASSERT_EQ(Isr(leadership.BeginChange(110, At(40))), Ids{kLeader});
  leadership.OnChangeDone(7, 8);
  EXPECT_FALSE(leadership.WantsChange(110, At(41)));
  Fetch(&leadership, kN, 100, 110, 42);
  EXPECT_EQ(Isr(leadership.BeginChange(110, At(42))), (Ids{kLeader, kN}));
}

TEST_F(LeadershipTest, B26RemovingTheLastFollowerRecordsAPositionAboveAllThatItWasCountedFor) {
  assignment_.compares_logs = true;
  assignment_.leaving = {kN};
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnSynced(110);
  const std::optional<cluster::PartitionState> alone = leadership.BeginChange(110, At(1));
  ASSERT_EQ(Isr(alone), Ids{kLeader});
  EXPECT_EQ(alone->alone_at, (cluster::LogPosition{LeaderEpoch(5), 110}));
  leadership.OnSynced(120);
  Fetch(&leadership, kN, 120, 120);
  EXPECT_EQ(leadership.high_watermark(), 110);
  leadership.OnChangeDone(7, 8);
  Fetch(&leadership, kK, 120, 120);
  EXPECT_EQ(leadership.BeginChange(120, At(2))->alone_at, cluster::LogPosition());
}

TEST_F(LeadershipTest, B26AnUncleanLeaderStoresItsPositionOnceItIsSynced) {
  assignment_.compares_logs = true;
  cluster::PartitionState state = Lead({kLeader}).state();
  state.unclean_epoch = state.leader_epoch;
  Leadership leadership(kLeader, {.state = state, .epoch_start = 100, .now = At(0), .last_epoch = LeaderEpoch(3)},
                        assignment_);
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
  leadership.OnSynced(100);
  EXPECT_EQ(leadership.BeginChange(100, At(1)).value_or(state).alone_at, (cluster::LogPosition{LeaderEpoch(3), 100}));
  leadership.OnChangeDone(7, 8);
  EXPECT_FALSE(leadership.WantsChange(100, At(2)));
}

TEST_F(LeadershipTest, B26NothingIsCommittedWhileThePositionZeroIsOnItsWay) {
  assignment_.compares_logs = true;
  assignment_.leaving = {kN};
  Leadership leadership = Lead({kLeader, kN}, 0, 0);
  ASSERT_EQ(Isr(leadership.BeginChange(0, At(1))), Ids{kLeader});
  leadership.OnSynced(10);
  Fetch(&leadership, kN, 10, 10);
  EXPECT_EQ(leadership.high_watermark(), 0);
}

TEST_F(LeadershipTest, B39ALeaderAloneWaitsForAbsentReplicasBeforeItChoosesTheFirstStart) {
  assignment_.agrees_start = true;
  assignment_.registered.erase(kK);
  Leadership leadership = Lead({kLeader});
  Fetch(&leadership, kN, 50, 100);
  EXPECT_FALSE(leadership.WantsToMoveStart(At(100)));
  assignment_.registered[kK] = Life(104);
  leadership.SetAssignment(assignment_);
  Fetch(&leadership, kK, 50, 100);
  EXPECT_TRUE(leadership.WantsToMoveStart(At(2)));
}

TEST_F(LeadershipTest, B34AFollowerJoinsOnlyAfterItHasStoredADeletion) {
  assignment_.agrees_start = true;
  cluster::PartitionState state = Lead({kLeader, kN}).state();
  state.start = AgreedStart{.offset = 70, .deleted = 60};
  Leadership leadership(kLeader,
                        {.state = state,
                         .epoch_start = 100,
                         .synced_offset = 100,
                         .high_watermark = 100,
                         .now = At(0),
                         .lag_time_max = absl::Seconds(30),
                         .silence_max = absl::Seconds(6)},
                        assignment_);
  Fetch(&leadership, kN, 100, 100);
  leadership.OnFetched(kK, 103, 100, /*log_start_offset=*/59, 100, At(1));
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
  leadership.OnFetched(kK, 103, 100, /*log_start_offset=*/60, 100, At(1));
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1))), (Ids{kLeader, kN, kK})) << "expired records may stay for a while";
}

TEST_F(LeadershipTest, B31NothingIsCommittedOrDeletedWithoutAnEligibleReplica) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader, kN}, /*end=*/100, /*high_watermark=*/90);
  assignment_.registered.erase(kN);
  assignment_.registered.erase(kK);
  leadership.SetAssignment(assignment_);
  const std::optional<cluster::PartitionState> alone = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(alone), Ids{kLeader});
  EXPECT_TRUE(alone->eligible.contains(kN));
  EXPECT_EQ(alone->eligible_offset, 90);
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(leadership.low_watermark(50), -1);

  assignment_.min_insync_replicas = 1;
  leadership.SetAssignment(assignment_);
  EXPECT_TRUE(leadership.BeginChange(100, At(2))->eligible.empty());
  EXPECT_EQ(leadership.high_watermark(), 90);
  leadership.OnChangeDone(8, 9);
  EXPECT_EQ(leadership.high_watermark(), 100);
  EXPECT_EQ(leadership.low_watermark(50), 50);
}

TEST_F(LeadershipTest, B31EligibleReplicasStayUntilAnElectedLogIsSynced) {
  assignment_.compares_logs = true;
  assignment_.min_insync_replicas = 1;
  cluster::PartitionState state = Lead({kLeader}).state();
  state.alone_at = {LeaderEpoch(4), 100};
  state.eligible[kN] = assignment_.registered.at(kN).log_dir_id;
  Leadership leadership(kLeader, {.state = state, .epoch_start = 100, .synced_offset = 0, .now = At(0)}, assignment_);
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
  leadership.OnSynced(100);
  const std::optional<cluster::PartitionState> alone = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(alone), Ids{kLeader});
  EXPECT_TRUE(alone->eligible.empty());
}

TEST_F(LeadershipTest, B3FirstRecordOfAPartitionBegunAloneWaitsUntilTheStateSaysSo) {
  assignment_.min_insync_replicas = 1;
  Leadership leadership = Lead({kLeader}, 0, 0);
  cluster::PartitionState state = leadership.state();
  state.unused = true;
  ++state.version;
  leadership.OnState(state);
  EXPECT_FALSE(leadership.WantsChange(0, At(1))) << "nothing came yet";
  leadership.OnAppended(0, At(1));
  leadership.OnSynced(10);
  EXPECT_EQ(leadership.high_watermark(), 0);
  EXPECT_EQ(leadership.replicated_offset(), 0);
  const auto change = leadership.BeginChange(10, At(1));
  ASSERT_TRUE(change.has_value());
  EXPECT_FALSE(change->unused);
  EXPECT_EQ(Isr(change), Ids{kLeader});
  EXPECT_EQ(leadership.high_watermark(), 0) << "the controller may have begun anew meanwhile";
  leadership.OnChangeDone(state.version, state.version + 1);
  EXPECT_EQ(leadership.high_watermark(), 10);
  EXPECT_FALSE(leadership.WantsChange(10, At(1)));
}

TEST_F(LeadershipTest, B6LeaderCountsItsOwnSyncedEnd) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 110, 110);
  EXPECT_EQ(leadership.high_watermark(), 100);
  leadership.OnSynced(108);
  EXPECT_EQ(leadership.high_watermark(), 108);
}

TEST_F(LeadershipTest, HighWatermarkNeverGoesBack) {
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnSynced(110);
  Fetch(&leadership, kN, 110, 110);
  Fetch(&leadership, kN, 90, 110);
  EXPECT_EQ(leadership.high_watermark(), 110);
}

TEST_F(LeadershipTest, HighWatermarkStandsStillWithFewerThanMinInsync) {
  Leadership leadership = Lead({kLeader});
  leadership.OnSynced(110);
  EXPECT_TRUE(leadership.under_min_insync());
  EXPECT_EQ(leadership.high_watermark(), 100);
  EXPECT_EQ(leadership.replicated_offset(), 110);
}

TEST_F(LeadershipTest, B3FetchOfAnotherLifeDoesNotCount) {
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnSynced(110);
  // KIP-903: N restarted; the state still names its earlier life.
  assignment_.registered[kN] = Life(222);
  leadership.SetAssignment(assignment_);
  Fetch(&leadership, kN, 110, 110);
  EXPECT_EQ(leadership.high_watermark(), 100);
  // A request that the earlier life sent comes late.
  leadership.OnFetched(kN, 102, 110, 0, 110, At(2));
  EXPECT_EQ(leadership.high_watermark(), 100);
}

TEST_F(LeadershipTest, B3FetchOfAnUnregisteredLifeDoesNotCount) {
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnSynced(110);
  assignment_.registered.erase(kN);
  leadership.SetAssignment(assignment_);
  leadership.OnFetched(kN, 102, 110, 0, 110, At(1));
  EXPECT_EQ(leadership.high_watermark(), 100);
}

TEST_F(LeadershipTest, JoinerEntersWithItsPresentRegistrationAndKeepsTheOthersAsTheyAre) {
  Leadership leadership = Lead({kLeader, kN});
  assignment_.registered[kK] = Life(333);
  leadership.SetAssignment(assignment_);
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  ASSERT_TRUE(leadership.WantsChange(100, At(1)));
  const auto state = leadership.BeginChange(100, At(1));
  EXPECT_EQ(Isr(state), (Ids{kLeader, kN, kK}));
  EXPECT_EQ(state->registrations.at(kK), Life(333));
  EXPECT_EQ(state->registrations.at(kN), Life(102));
  EXPECT_EQ(state->leader_epoch, LeaderEpoch(5));
}

TEST_F(LeadershipTest, NobodyJoinsBelowTheHighWatermarkOrTheStartOfTheEpoch) {
  Leadership leadership = Lead({kLeader, kN}, /*end=*/120, /*high_watermark=*/100);
  Fetch(&leadership, kN, 120, 120);
  Fetch(&leadership, kK, 119, 120);
  EXPECT_FALSE(leadership.WantsChange(120, At(1)));
  Fetch(&leadership, kK, 120, 120);
  EXPECT_TRUE(leadership.WantsChange(120, At(1)));
}

TEST_F(LeadershipTest, LeavingBrokerDoesNotJoinButStaysWhileItIsIn) {
  assignment_.leaving = {kK};
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
  Leadership all = Lead({kLeader, kN, kK});
  Fetch(&all, kN, 100, 100);
  Fetch(&all, kK, 100, 100);
  EXPECT_FALSE(all.WantsChange(100, At(1)));
}

// The controller leaves nobody alone (B3NobodyIsLeftAloneInSyncOnTheWordOfARegistration); who leads knows that it
// lives.
TEST_F(LeadershipTest, B3TheLeaderTakesOutTheLastOfTheOthersItself) {
  Leadership leadership = Lead({kLeader, kN, kK});
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  assignment_.registered.erase(kN);
  leadership.SetAssignment(assignment_);
  EXPECT_FALSE(leadership.WantsChange(100, At(1))) << "two stay: for the controller to do";
  assignment_.registered[kK] = Life(333);
  leadership.SetAssignment(assignment_);
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1))), Ids{kLeader});
}

TEST_F(LeadershipTest, B3MembersOfBothSetsCountWhileAChangeIsOnItsWay) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kK, 110, 110);
  leadership.OnSynced(130);
  Fetch(&leadership, kN, 110, 130);
  ASSERT_EQ(Isr(leadership.BeginChange(130, At(1))), (Ids{kLeader, kN, kK}));
  Fetch(&leadership, kN, 130, 130, /*second=*/2);
  EXPECT_EQ(leadership.high_watermark(), 110) << "K may be in already";
  leadership.OnChangeNotDone(7);
  // K was caught up a moment ago and is still waited for; once it is silent for long it is not.
  EXPECT_EQ(leadership.high_watermark(), 110);
  leadership.OnTime(At(60));
  EXPECT_EQ(leadership.high_watermark(), 130);
}

TEST_F(LeadershipTest, B3LeaverCountsUntilTheShrinkIsWritten) {
  Leadership leadership = Lead({kLeader, kN, kK});
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  leadership.OnAppended(100, At(2));
  leadership.OnSynced(110);
  Fetch(&leadership, kN, 110, 110, 40);
  ASSERT_EQ(Isr(leadership.BeginChange(110, At(40))), (Ids{kLeader, kN}));
  EXPECT_EQ(leadership.high_watermark(), 100);
  EXPECT_FALSE(leadership.WantsChange(110, At(41))) << "one change at a time";
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(leadership.high_watermark(), 110);
  EXPECT_EQ(leadership.state().version, 8);
}

TEST_F(LeadershipTest, LaterStateEndsAChangeOfUnknownOutcome) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  cluster::PartitionState written = *leadership.BeginChange(100, At(1));
  written.version = 8;
  leadership.OnState(written);
  EXPECT_EQ(leadership.state(), written);
  leadership.OnChangeNotDone(7);
  EXPECT_EQ(leadership.state(), written) << "told too late";
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
}

TEST_F(LeadershipTest, OlderStateOfTheImageIsIgnored) {
  Leadership leadership = Lead({kLeader, kN});
  const cluster::PartitionState first = leadership.state();
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 100, 100);
  ASSERT_TRUE(leadership.BeginChange(100, At(1)).has_value());
  leadership.OnChangeDone(7, 8);
  leadership.OnState(first);
  EXPECT_EQ(leadership.state().isr.size(), 3u);
}

TEST_F(LeadershipTest, IdleFollowerStaysInSyncHoweverLongNothingHappens) {
  Leadership leadership = Lead({kLeader, kN});
  Fetch(&leadership, kN, 100, 100);
  EXPECT_FALSE(leadership.WantsChange(100, At(10000)));
  // The first record after the pause begins its time to catch up.
  leadership.OnAppended(100, At(10000));
  EXPECT_FALSE(leadership.WantsChange(110, At(10029)));
  EXPECT_TRUE(leadership.WantsChange(110, At(10031)));
}

TEST_F(LeadershipTest, FollowerUnderSteadyLoadStaysInSyncThoughItNeverHasTheEnd) {
  Leadership leadership = Lead({kLeader, kN});
  int64_t end = 100;
  for (int64_t second = 1; second < 200; ++second) {
    Fetch(&leadership, kN, end, end + 10, second);
    end += 10;
    ASSERT_FALSE(leadership.WantsChange(end, At(second))) << second;
  }
}

TEST_F(LeadershipTest, FollowerThatCatchesUpIsWaitedFor) {
  assignment_.min_insync_replicas = 1;
  Leadership leadership = Lead({kLeader});
  // Each time the leader has synced ten more when K asks again. Without waiting K would never reach the mark.
  int64_t end = 110;
  leadership.OnSynced(end);
  Fetch(&leadership, kK, 100, end, 1);
  for (int64_t second = 2; second < 5 && !leadership.WantsChange(end, At(second)); ++second) {
    const int64_t had = end;
    end += 10;
    leadership.OnSynced(end);
    Fetch(&leadership, kK, had, end, second);
  }
  EXPECT_TRUE(leadership.WantsChange(end, At(5)));
}

TEST_F(LeadershipTest, MemberThatHasLessThanWasAcknowledgedLeavesAtOnce) {
  Leadership leadership = Lead({kLeader, kN, kK});
  Fetch(&leadership, kN, 100, 100);
  Fetch(&leadership, kK, 50, 100);
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1))), (Ids{kLeader, kN}));
}

TEST_F(LeadershipTest, LowWatermarkIsThatOfAllRegisteredReplicas) {
  Leadership leadership = Lead({kLeader, kN, kK});
  leadership.OnFetched(kN, 102, 100, 40, 100, At(1));
  EXPECT_EQ(leadership.low_watermark(50), -1) << "K has not said";
  leadership.OnFetched(kK, 103, 100, 45, 100, At(1));
  EXPECT_EQ(leadership.low_watermark(50), 40);
  assignment_.registered.erase(kN);
  leadership.SetAssignment(assignment_);
  EXPECT_EQ(leadership.low_watermark(50), -1) << "N could be elected with the deleted records";
  cluster::PartitionState state = leadership.state();
  std::erase(state.isr, kN);
  ++state.version;
  leadership.OnState(state);
  EXPECT_EQ(leadership.low_watermark(50), 45);
}

TEST_F(LeadershipTest, B23SlowFollowerIsDroppedAtOnceAndReturnsOnlyWithItsDisk) {
  assignment_.slow = {kK};
  Leadership leadership = Lead({kLeader, kN, kK});
  Fetch(&leadership, kK, 100, 100);
  leadership.OnSynced(110);
  Fetch(&leadership, kN, 110, 110);
  ASSERT_EQ(Isr(leadership.BeginChange(110, At(1))), (Ids{kLeader, kN}));
  EXPECT_EQ(leadership.high_watermark(), 100) << "K counts until the change is stored";
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(leadership.high_watermark(), 110);
  Fetch(&leadership, kK, 110, 110);
  EXPECT_FALSE(leadership.WantsChange(110, At(1)));
  assignment_.slow = {};
  leadership.SetAssignment(assignment_);
  EXPECT_EQ(Isr(leadership.BeginChange(110, At(1))), (Ids{kLeader, kN, kK}));
}

TEST_F(LeadershipTest, B23SlownessNeverTakesTheSetBelowMinInsync) {
  for (const Ids& slow : {Ids{kN, kK}, Ids{kLeader, kN, kK}}) {
    assignment_.slow = slow;
    Leadership leadership = Lead({kLeader, kN, kK});
    Fetch(&leadership, kN, 100, 110);
    Fetch(&leadership, kK, 100, 110);
    ASSERT_EQ(Isr(leadership.BeginChange(110, At(31))).size(), 2u);
    leadership.OnChangeDone(7, 8);
    for (const int64_t second : {31, 1000}) EXPECT_FALSE(leadership.WantsChange(110, At(second))) << second;
  }
}

TEST_F(LeadershipTest, B23SlowFollowerIsNotDroppedInFavorOfADeadOne) {
  assignment_.slow = {kK};
  Leadership leadership = Lead({kLeader, kN, kK});
  assignment_.registered.erase(kN);
  leadership.SetAssignment(assignment_);
  EXPECT_FALSE(leadership.WantsChange(110, At(1)));
  EXPECT_EQ(Isr(leadership.BeginChange(110, At(31))), (Ids{kLeader, kK}));
}

TEST_F(LeadershipTest, B23SlowFollowerJoinsIfMinInsyncNeedsIt) {
  assignment_.slow = {kK};
  Leadership leadership = Lead({kLeader});
  Fetch(&leadership, kK, 100, 100);
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1))), (Ids{kLeader, kK}));
}

TEST_F(LeadershipTest, B23SlowLeaderKeepsSlowFollowersWithinTheLagTime) {
  assignment_.slow = {kLeader, kN, kK};
  EXPECT_FALSE(Lead({kLeader, kN, kK}).WantsChange(110, At(29)));
}

}  // namespace
}  // namespace synod::broker::replication
