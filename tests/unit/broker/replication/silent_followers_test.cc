// Rules B49 and B50, as the leader sees them.
#include <map>

#include "tests/unit/broker/replication/leadership_fixture.h"

namespace synod::broker::replication {
namespace {

class SilentFollowersTest : public LeadershipTest {
 protected:
  // Both followers have 100 of 110 records.
  Leadership LeadWithWaitingRecords() {
    Leadership leadership = Lead({kLeader, kN, kK});
    Fetch(&leadership, kN, 100, 100);
    Fetch(&leadership, kK, 100, 100);
    leadership.OnAppended(100, At(2));
    leadership.OnSynced(110);
    return leadership;
  }
  static std::optional<cluster::PartitionState> After(Leadership* leadership, int64_t second,
                                                      std::map<BrokerId, int> silences) {
    leadership->OnSilences([&](BrokerId id) { return absl::Seconds(silences[id]); }, At(second));
    return leadership->BeginChange(110, At(second));
  }
};

TEST_F(SilentFollowersTest, B49OneLeavesAfterTheLimitAndHoldsNothingBack) {
  Leadership leadership = LeadWithWaitingRecords();
  Fetch(&leadership, kN, 110, 110, 2);
  EXPECT_EQ(After(&leadership, 7, {{kK, 5}}), std::nullopt);
  EXPECT_EQ(Isr(After(&leadership, 8, {{kK, 6}})), Ids({kLeader, kN}));
  EXPECT_STREQ(leadership.RemovalOf(kK).reason, "stopped fetching");
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(leadership.high_watermark(), 110);
  Fetch(&leadership, kK, 110, 110, 9);
  EXPECT_EQ(Isr(leadership.BeginChange(110, At(9))), Ids({kLeader, kN, kK}));
}

// Otherwise a producer of many partitions would wait for one after the other.
TEST_F(SilentFollowersTest, B49ItLeavesAnIdlePartitionTooUntilItsBrokerFetchesAgain) {
  Leadership leadership = LeadWithWaitingRecords();
  for (const BrokerId id : {kN, kK}) Fetch(&leadership, id, 110, 110, 2);
  EXPECT_EQ(Isr(After(&leadership, 8, {{kK, 6}})), Ids({kLeader, kN}));
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(After(&leadership, 9, {{kK, 7}}), std::nullopt);
  EXPECT_EQ(Isr(After(&leadership, 10, {})), Ids({kLeader, kN, kK}));
}

TEST_F(SilentFollowersTest, B49NoneLeavesIfTheOtherIsFallingSilentToo) {
  Leadership leadership = LeadWithWaitingRecords();
  EXPECT_EQ(After(&leadership, 8, {{kN, 5}, {kK, 6}}), std::nullopt);
  EXPECT_EQ(After(&leadership, 20, {{kN, 17}, {kK, 18}}), std::nullopt);
}

TEST_F(SilentFollowersTest, B49NoneLeavesBelowMinInsyncReplicas) {
  assignment_.min_insync_replicas = 3;
  Leadership leadership = LeadWithWaitingRecords();
  Fetch(&leadership, kN, 110, 110, 2);
  EXPECT_EQ(After(&leadership, 8, {{kK, 6}}), std::nullopt);
}

TEST_F(SilentFollowersTest, B49TheSilenceBeforeTheEpochDoesNotCount) {
  Leadership leadership = LeadWithWaitingRecords();
  Fetch(&leadership, kN, 110, 110, 2);
  EXPECT_EQ(After(&leadership, 5, {{kK, 600}}), std::nullopt);
}

TEST_F(SilentFollowersTest, B50ALeaderThatHasRemovedBothResignsToThem) {
  assignment_.compares_logs = true;
  Leadership leadership = LeadWithWaitingRecords();
  EXPECT_EQ(Isr(After(&leadership, 40, {})), Ids({kLeader}));
  leadership.OnChangeDone(7, 8);
  EXPECT_EQ(After(&leadership, 41, {}), std::nullopt);
  assignment_.replaceable = true;
  leadership.SetAssignment(assignment_);
  const std::optional<cluster::PartitionState> resigned = After(&leadership, 42, {});
  ASSERT_EQ(Isr(resigned), Ids({kN, kK}));
  EXPECT_EQ(resigned->leader, kNoBroker);
}

TEST_F(SilentFollowersTest, B50ItAlsoResignsToFollowersThatNeverReachedIt) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader, kN, kK});
  leadership.OnAppended(100, At(2));
  leadership.OnSynced(110);
  EXPECT_EQ(Isr(After(&leadership, 40, {})), Ids({kLeader}));
  leadership.OnChangeDone(7, 8);
  assignment_.replaceable = true;
  leadership.SetAssignment(assignment_);
  EXPECT_EQ(Isr(After(&leadership, 42, {})), Ids({kN, kK}));
}

}  // namespace
}  // namespace synod::broker::replication
