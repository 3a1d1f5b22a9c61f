// When a leader with a damaged log resigns, and in whose favour.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/replication/leadership_fixture.h"

namespace synod::broker::replication {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Pair;

TEST_F(LeadershipTest, B31ACorruptSoleMemberResignsInFavourOfAnEligibleReplica) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader}, /*end=*/100, /*high_watermark=*/80);
  cluster::PartitionState state = leadership.state();
  state.eligible[kN] = assignment_.registered.at(kN).log_dir_id;
  state.eligible_offset = 90;
  ++state.version;
  leadership.OnState(state);
  leadership.OnDamage(true);
  Fetch(&leadership, kN, 89, 100);
  EXPECT_FALSE(leadership.WantsChange(100, At(1)));
  Fetch(&leadership, kN, 90, 100);
  const std::optional<cluster::PartitionState> resigned = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(resigned), Ids{kN});
  EXPECT_EQ(resigned->leader, kNoBroker);
  EXPECT_EQ(resigned->alone_at.offset, 90);
  EXPECT_EQ(resigned->registrations.at(kN).czxid, 0) << "an earlier leader may have committed more";
}

// Under another registration, a replica that had lost its directory would mark itself as lost again.
TEST_F(LeadershipTest, B10AnEligibleHeirThatHasCaughtUpGetsItsPresentRegistration) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader});
  cluster::PartitionState state = leadership.state();
  state.eligible[kN] = assignment_.registered.at(kN).log_dir_id;
  ++state.version;
  leadership.OnState(state);
  leadership.OnDamage(true);
  Fetch(&leadership, kN, 100, 100);
  const std::optional<cluster::PartitionState> resigned = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(resigned), Ids{kN});
  EXPECT_EQ(resigned->registrations.at(kN), assignment_.registered.at(kN));
}

TEST_F(LeadershipTest, B26ResigningToASingleHeirRecordsWhatItMustHave) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader, kN}, /*end=*/100, /*high_watermark=*/90);
  leadership.OnDamage(true);
  const std::optional<cluster::PartitionState> resigned = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(resigned), Ids{kN});
  EXPECT_EQ(resigned->alone_at, (cluster::LogPosition{kNoEpoch, 90}));
}

TEST_F(LeadershipTest, B31AResigningLeaderStaysEligibleOnlyIfItKnowsWhatIsCommitted) {
  assignment_.compares_logs = true;
  const auto resign = [this](const Ids& isr, int64_t high_watermark, bool corrupt = false) {
    Leadership leadership = Lead(isr, /*end=*/100, high_watermark);
    leadership.OnDamage(true, /*last_from=*/0, corrupt);
    return leadership.BeginChange(100, At(1)).value();
  };
  const cluster::PartitionState resigned = resign({kLeader, kN}, 100);
  EXPECT_THAT(resigned.eligible, ElementsAre(Pair(kLeader, "disk")));
  EXPECT_EQ(resigned.eligible_offset, 100);
  EXPECT_THAT(resign({kLeader, kN}, 90).eligible, IsEmpty()) << "an earlier leader may have committed more";
  EXPECT_THAT(resign({kLeader, kN, kK}, 100).eligible, IsEmpty()) << "two heirs commit without it";
  EXPECT_THAT(resign({kLeader, kN}, 100, /*corrupt=*/true).eligible, IsEmpty()) << "it would commit a gap";
  assignment_.min_insync_replicas = 1;
  EXPECT_THAT(resign({kLeader, kN}, 100).eligible, IsEmpty()) << "the heir commits alone";
  assignment_.min_insync_replicas = 2;
  assignment_.end_in_doubt = true;
  EXPECT_THAT(resign({kLeader, kN}, 100).eligible, IsEmpty()) << "its log may have lost committed records";
}

TEST_F(LeadershipTest, B31AnEligibleReplicaThatIsAbsentAtAResignationStaysEligible) {
  assignment_.compares_logs = true;
  assignment_.registered.erase(kK);
  Leadership leadership = Lead({kLeader});
  cluster::PartitionState state = leadership.state();
  state.eligible = {{kN, "disk"}, {kK, "disk"}};
  ++state.version;
  leadership.OnState(state);
  leadership.OnDamage(true);
  Fetch(&leadership, kN, 100, 100);
  const std::optional<cluster::PartitionState> resigned = leadership.BeginChange(100, At(1));
  ASSERT_EQ(Isr(resigned), Ids{kN});
  EXPECT_THAT(resigned->eligible, ElementsAre(Key(kLeader), Key(kK)));
}

TEST_F(LeadershipTest, B10ASingleHeirGetsAnUnusedStateOnlyIfNothingWasEverCommitted) {
  const auto resigns_as_unused = [this](int64_t epoch_start, int64_t fetched) {
    Leadership leadership = Lead({kLeader, kN}, /*end=*/epoch_start, /*high_watermark=*/0);
    leadership.OnAppended(epoch_start, At(1));
    leadership.OnSynced(14);
    Fetch(&leadership, kN, fetched, 14);
    leadership.OnDamage(true);
    const std::optional<cluster::PartitionState> resigned = leadership.BeginChange(14, At(1));
    EXPECT_EQ(Isr(resigned), Ids{kN});
    return resigned.has_value() && resigned->unused;
  };
  EXPECT_TRUE(resigns_as_unused(/*epoch_start=*/0, /*fetched=*/0));
  EXPECT_FALSE(resigns_as_unused(/*epoch_start=*/0, /*fetched=*/1)) << "this leader has committed a record";
  EXPECT_FALSE(resigns_as_unused(/*epoch_start=*/5, /*fetched=*/0)) << "an earlier leader may have committed records";
  assignment_.end_in_doubt = true;
  EXPECT_FALSE(resigns_as_unused(/*epoch_start=*/0, /*fetched=*/0)) << "the log may have lost committed records";
}

TEST_F(LeadershipTest, DamagedLeaderResignsInFavourOfTheOthers) {
  Leadership leadership = Lead({kLeader, kN, kK});
  leadership.OnDamage(true);
  const auto state = leadership.BeginChange(100, At(1));
  EXPECT_EQ(Isr(state), (Ids{kN, kK}));
  EXPECT_EQ(state->leader, kNoBroker);
  EXPECT_EQ(state->leader_epoch, LeaderEpoch(5)) << "the next leader's epoch is the controller's to give";
  EXPECT_FALSE(state->registrations.contains(kLeader));
}

TEST_F(LeadershipTest, DamagedLeaderWithoutAnHeirStaysAndTakesOutNobody) {
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnDamage(true);
  assignment_.registered.erase(kN);
  leadership.SetAssignment(assignment_);
  EXPECT_FALSE(leadership.WantsChange(100, At(1000))) << "N has what was lost here";
  assignment_.registered[kN] = {444, "new disk"};
  leadership.SetAssignment(assignment_);
  EXPECT_FALSE(leadership.WantsChange(100, At(1000)));
  leadership.OnDamage(false);
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1000))), Ids{kLeader});
}

TEST_F(LeadershipTest, B44ARestartedMemberTakesOverOnlyOnceItHasTheRecordsBeforeTheDamage) {
  assignment_.compares_logs = true;
  Leadership leadership = Lead({kLeader, kN}, /*end=*/100, /*high_watermark=*/50);
  assignment_.registered[kN].czxid = 444;
  leadership.SetAssignment(assignment_);
  leadership.OnDamage(true, /*last_from=*/90);
  EXPECT_FALSE(leadership.CanResign());
  Fetch(&leadership, kN, 70, 100);
  EXPECT_FALSE(leadership.CanResign());
  Fetch(&leadership, kN, 90, 100);
  EXPECT_TRUE(leadership.CanResign());
}

TEST_F(LeadershipTest, B47WithoutComparisonsAShortenedLogResignsInFavourOfAnAbsentMember) {
  Leadership leadership = Lead({kLeader, kN});
  leadership.OnDamage(true);
  assignment_.registered.erase(kN);
  assignment_.end_in_doubt = true;
  leadership.SetAssignment(assignment_);
  EXPECT_EQ(Isr(leadership.BeginChange(100, At(1))), Ids{kN});
}

}  // namespace
}  // namespace synod::broker::replication
