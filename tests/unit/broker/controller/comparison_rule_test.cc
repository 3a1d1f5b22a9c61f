#include "broker/controller/comparison_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/wait_reasons.h"
#include "broker/cluster/znode_codec.h"
#include "broker/controller/election.h"
#include "broker/controller/state_change.h"

namespace synod::broker::controller {
namespace {

// Brokers 1 to 3 were in sync, and all have stopped.
class ComparisonRuleTest : public ::testing::Test {
 protected:
  ComparisonRuleTest() {
    partition_.replicas = {BrokerId(1), BrokerId(2), BrokerId(3)};
    state().isr = partition_.replicas;
    state().leader_epoch = LeaderEpoch(9);
    for (const BrokerId id : partition_.replicas) state().registrations[id] = {id.value(), "disk"};
  }
  cluster::PartitionState& state() { return *partition_.state; }
  void LeaveAlone(int32_t id, int32_t epoch, int64_t offset) {
    state().isr = {BrokerId(id)};
    std::erase_if(state().registrations, [id](const auto& member) { return member.first != BrokerId(id); });
    state().alone_at = {LeaderEpoch(epoch), offset};
  }
  void Register(int32_t id, const char* disk = "disk") {
    brokers_[BrokerId(id)].id = BrokerId(id);
    brokers_[BrokerId(id)].registration = {100 + id, disk};
    brokers_[BrokerId(id)].features = cluster::SupportedFeatures();
  }
  void Return(int32_t id, int32_t epoch, int64_t end, bool damaged = false) {
    Register(id);
    reports_[BrokerId(id)] = &(logs_[id] = {{}, LeaderEpoch(epoch), end, damaged});
  }
  void MakeEligible(int32_t id, int64_t high_watermark) {
    state().eligible[BrokerId(id)] = "disk";
    state().eligible_offset = high_watermark;
  }
  Comparison Compare(bool unclean = false) {
    return *CompareLogs(partition_, reports_, brokers_, {}, unclean, absence_);
  }
  cluster::PartitionState Elected(bool unclean = false) {
    return StateAfter(Compare(unclean), partition_, reports_, brokers_, {.compare_logs = true});
  }
  // The brokers that may lead, or those that are waited for.
  std::string Outcome(const std::vector<BrokerId>& without = {}, bool unclean = false) {
    const std::optional<Comparison> comparison =
        CompareLogs(partition_, reports_, brokers_, without, unclean, absence_);
    if (!comparison.has_value()) return "no member";
    std::string text = comparison->current.empty() ? "" : ToString(comparison->current);
    for (const auto& [id, reason] : comparison->waits_for) text += std::to_string(id.value()) + " " + reason + ";";
    return text;
  }
  std::optional<cluster::PartitionState> Elect(std::vector<BrokerId> current = {}) {
    return NextState(partition_, brokers_, {.compare_logs = true, .current = std::move(current)});
  }

  cluster::PartitionInfo partition_{.replicas = {}, .adding = {}, .removing = {}, .state = cluster::PartitionState()};
  Brokers brokers_;
  std::map<int32_t, cluster::ReplicaReport> logs_;
  ReplicaReports reports_;
  Absence absence_ = Absence::kAwaitedForEver;
};

TEST_F(ComparisonRuleTest, C3ALogThatMissedARewindNeitherLeadsNorOutdatesTheHolders) {
  LeaveAlone(3, 0, 10);
  MakeEligible(2, 10);
  Return(1, 5, 60);
  logs_[1].high_watermark = 60;
  for (const int32_t id : {2, 3}) {
    Return(id, 0, 10);
    logs_[id].rewound_in = 7;
  }
  EXPECT_EQ(Outcome(), "[3]");
  brokers_.erase(BrokerId(3));
  absence_ = Absence::kWaitIsOver;
  EXPECT_NE(Outcome(), "[1]");

  Register(3);
  state().isr = {BrokerId(2), BrokerId(3)};
  state().registrations[BrokerId(2)] = {2, "disk"};
  state().eligible.clear();
  EXPECT_EQ(Outcome(), "[2,3]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNone);

  const cluster::RecoveryReport report{.partitions = {{4, logs_[2]}}};
  EXPECT_EQ(cluster::DecodeRecoveryReport(cluster::EncodeRecoveryReport(report)).value(), report);
}

TEST_F(ComparisonRuleTest, B40OutdatedDisksDoNotConfirmEachOther) {
  absence_ = Absence::kWaitIsOver;
  Return(1, 8, 40);
  Return(2, 8, 50);
  logs_[1].outdated = logs_[2].outdated = true;
  EXPECT_EQ(Outcome(), "3 is offline;");
  Return(3, 8, 70);
  EXPECT_EQ(Outcome(), "[3]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNone);
  logs_[3].outdated = true;
  EXPECT_EQ(Outcome(), "[3]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNoCompleteLogIsKnown);
}

TEST_F(ComparisonRuleTest, B40AnOutdatedSoleMemberIsCompleteOnlyIfItCommittedNothingAlone) {
  LeaveAlone(1, 8, 50);
  Return(1, 8, 55);
  Return(2, 8, 50);
  Return(3, 8, 10);
  logs_[1].outdated = true;
  EXPECT_EQ(Outcome(), "[1]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kSoleMemberOutdated);
  MakeEligible(2, 50);
  EXPECT_EQ(Outcome(), "[1]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNone);
}

TEST_F(ComparisonRuleTest, B26OneRestartedMemberWaitsAndTwoNeedNoThird) {
  EXPECT_EQ(Outcome(), "no member");
  Return(1, 5, 40);
  EXPECT_EQ(Outcome(), "2 is offline;3 is offline;");
  EXPECT_EQ(Elect(), std::nullopt);
  Register(3);
  EXPECT_EQ(Outcome(), "2 is offline;3 has not reported;");
  Return(3, 5, 60);
  EXPECT_EQ(Outcome(), "[3]");
  EXPECT_EQ(Elect({BrokerId(3)})->leader, BrokerId(3));
  Register(2);
  EXPECT_EQ(Outcome(), "2 has not reported;");
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "[2,3]");
}

TEST_F(ComparisonRuleTest, B26TheLaterEpochWinsUnlessALogHasNoRecordsLeft) {
  Return(1, 4, 90);
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "[2]");
  Return(1, -1, 90);
  EXPECT_EQ(Outcome(), "[1]");
}

TEST_F(ComparisonRuleTest, B26DamagedUnreadableAndWipedLogsProveNothing) {
  Return(1, 5, 40);
  Return(2, 5, 40, /*damaged=*/true);
  EXPECT_EQ(Outcome(), "3 is offline;");
  Return(2, -1, -1, /*damaged=*/true);
  EXPECT_EQ(Outcome(), "2 cannot read its log;3 is offline;");
  Register(2, "new disk");
  EXPECT_EQ(Outcome(), "3 is offline;");
  state().registrations[BrokerId(3)] = {0, std::string(cluster::kLostLogDirId)};
  EXPECT_EQ(Outcome(), "[1]");
}

TEST_F(ComparisonRuleTest, B26TheOperatorOrAnUncleanElectionEndsTheWait) {
  Return(1, 5, 40);
  EXPECT_EQ(Outcome({BrokerId(2)}), "3 is offline;");
  EXPECT_EQ(Outcome({BrokerId(2), BrokerId(3)}), "[1]");
  EXPECT_EQ(Outcome({}, /*unclean=*/true), "[1]");
  EXPECT_TRUE(CompareLogs(partition_, reports_, brokers_, {BrokerId(2), BrokerId(3)}, false)->unclean);
  Return(2, 5, 40);
  EXPECT_FALSE(CompareLogs(partition_, reports_, brokers_, {}, false)->unclean);
}

TEST_F(ComparisonRuleTest, B32AnUncleanElectionOfADamagedMemberIsAPossibleLoss) {
  Return(1, 5, 40);
  EXPECT_EQ(Compare(/*unclean=*/true).loss, Comparison::Loss::kNone);
  Return(1, -1, 0, /*damaged=*/true);
  EXPECT_EQ(Outcome(), "2 is offline;3 is offline;");
  EXPECT_EQ(Compare(/*unclean=*/true).loss, Comparison::Loss::kDamagedLog);
  EXPECT_EQ(Elected(/*unclean=*/true).isr, partition_.replicas);
}

TEST_F(ComparisonRuleTest, B32AReplicaThatReplacesADamagedMemberUncleanlyIsAPossibleLoss) {
  state().isr = {BrokerId(2), BrokerId(3)};
  Return(2, 5, 30, /*damaged=*/true);
  Return(1, 5, 50);
  logs_[1].high_watermark = 30;
  EXPECT_EQ(Outcome({}, /*unclean=*/true), "[1]");
  EXPECT_EQ(Compare(/*unclean=*/true).loss, Comparison::Loss::kDamagedLog);
}

TEST_F(ComparisonRuleTest, B47AReplicaThatReplacesDamagedMembersIsAPossibleLossInACleanElectionToo) {
  state().isr = {BrokerId(2), BrokerId(3)};
  Return(2, 5, 30, /*damaged=*/true);
  Return(3, 5, 30, /*damaged=*/true);
  for (const int64_t end : {30, 50}) {
    Return(1, 5, end);
    logs_[1].high_watermark = 30;
    EXPECT_EQ(Outcome(), "[1]");
    EXPECT_EQ(Compare().loss, Comparison::Loss::kDamagedLog);
  }
  Return(3, 5, 30);
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNone);
}

TEST_F(ComparisonRuleTest, B26AMemberThatStayedRegisteredLeadsAtOnceEvenIfItIsLeaving) {
  Register(1);
  Register(3);
  brokers_[BrokerId(3)].registration = state().registrations[BrokerId(3)];
  brokers_[BrokerId(3)].leaving = true;
  EXPECT_EQ(Elect()->leader, BrokerId(3));
}

TEST_F(ComparisonRuleTest, B26AReplicaWhoseDirectoryWasOfflineCountsAsRestarted) {
  Register(1);
  state().registrations[BrokerId(1)] = brokers_[BrokerId(1)].registration;
  state().leader = BrokerId(1);
  partition_.offline = {BrokerId(1)};
  state() = *Elect();
  partition_.offline = {};
  EXPECT_EQ(Elect(), std::nullopt);
  EXPECT_EQ(Elect({BrokerId(1)})->leader, BrokerId(1));
}

TEST_F(ComparisonRuleTest, B26ASoleMemberNeedsNobodyIfItsLogReachesWhereItWasLeftAlone) {
  LeaveAlone(1, 5, 60);
  Return(1, 5, 60);
  EXPECT_EQ(Outcome(), "[1]");
  Return(1, 4, 70);
  EXPECT_EQ(Outcome(), "2 is offline;3 is offline;");
}

TEST_F(ComparisonRuleTest, B26AnOutdatedSoleMemberIsReplaced) {
  LeaveAlone(1, 5, 60);
  Return(1, 5, 40);
  Return(2, 5, 50);
  EXPECT_EQ(Outcome(), "3 is offline;");
  EXPECT_EQ(Outcome({BrokerId(3)}), "[2]");
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "[2]");
  const cluster::PartitionState next = Elected();
  EXPECT_THAT(next.isr, ::testing::ElementsAre(BrokerId(2)));
  EXPECT_FALSE(IsUncleanElection(partition_, next));
  EXPECT_THAT(DescribeStateChange({"t", 0}, partition_, next, brokers_).at(0).kind,
              ::testing::HasSubstr("the log of broker 1 is outdated"));
}

TEST_F(ComparisonRuleTest, B31AnAbsentMemberIsAwaitedBrieflyOnceHalfOfTheReplicasRun) {
  absence_ = Absence::kAwaited;
  state().isr = {BrokerId(2), BrokerId(3)};
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "3 is offline;");
  Return(1, 5, 40);
  EXPECT_EQ(Outcome(), "3 " + std::string(cluster::wait_reason::kAwaitedBriefly) + ";");
  absence_ = Absence::kWaitIsOver;
  EXPECT_EQ(Outcome(), "[2]");
  EXPECT_EQ(Compare().loss, Comparison::Loss::kNone);
  EXPECT_EQ(Elected().unclean_epoch, LeaderEpoch(10));
  absence_ = Absence::kAwaitedForEver;
  EXPECT_EQ(Outcome(), "3 is offline;");
}

TEST_F(ComparisonRuleTest, B31AReplicaThatWasOutOfSyncWinsOnlyIfItHasAllOfTheMembersLog) {
  absence_ = Absence::kWaitIsOver;
  state().isr = {BrokerId(2), BrokerId(3)};
  Return(2, 5, 60);
  Return(1, 6, 70);
  logs_[1].high_watermark = 40;
  logs_[1].earlier_epochs = {{LeaderEpoch(5), 55}};
  EXPECT_EQ(Outcome(), "[2]");
  logs_[1].earlier_epochs = {{LeaderEpoch(5), 60}};
  EXPECT_EQ(Outcome(), "[1]");
  EXPECT_THAT(Elected().eligible, ::testing::SizeIs(2));
  logs_[2].start_offset = 10;
  EXPECT_EQ(Outcome(), "[2]") << "broker 1 missed a deletion";
}

TEST_F(ComparisonRuleTest, B31AMemberThatIsKnownToBeOutdatedIsNotElectedByWaiting) {
  absence_ = Absence::kWaitIsOver;
  state().isr = {BrokerId(2), BrokerId(3)};
  Return(2, 5, 40);
  Return(1, 5, 50);
  logs_[1].high_watermark = 41;
  EXPECT_EQ(Outcome(), "3 is offline;");
  EXPECT_EQ(Outcome({BrokerId(3)}), "[1]");
  EXPECT_EQ(Compare(/*unclean=*/true).loss, Comparison::Loss::kNoCompleteLogIsKnown);
}

TEST_F(ComparisonRuleTest, B31AnEligibleReplicaReplacesTheSoleMember) {
  absence_ = Absence::kAwaited;
  LeaveAlone(3, 5, 60);
  MakeEligible(2, 50);
  Return(1, 5, 20);
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "[2]") << "the position proves it";
  Return(2, 5, 55);
  EXPECT_TRUE(Compare().depends_on_wait);
  absence_ = Absence::kWaitIsOver;
  const cluster::PartitionState next = Elected();
  EXPECT_THAT(next.isr, ::testing::ElementsAre(BrokerId(2)));
  EXPECT_EQ(next.alone_at, (cluster::LogPosition{LeaderEpoch(5), 55}));
  EXPECT_THAT(next.eligible, ::testing::ElementsAre(::testing::Key(BrokerId(3))));
  EXPECT_FALSE(IsUncleanElection(partition_, next));
  Return(2, 5, 49);
  EXPECT_EQ(Outcome(), "3 is offline;");
  absence_ = Absence::kAwaitedForEver;
  Return(2, 5, 55);
  Return(3, -1, 0);
  Register(3, "new disk");
  EXPECT_EQ(Outcome(), "[2]");
}

TEST_F(ComparisonRuleTest, B27AMemberThatCannotReadItsLogStaysEligible) {
  absence_ = Absence::kAwaited;
  LeaveAlone(3, 5, 60);
  MakeEligible(2, 50);
  Return(1, 5, 20);
  Return(2, 5, 60);
  Return(3, -1, -1, /*damaged=*/true);
  EXPECT_EQ(Elected().leader, BrokerId(2));
  EXPECT_THAT(Elected().eligible, ::testing::ElementsAre(::testing::Key(BrokerId(3))));
}

TEST_F(ComparisonRuleTest, B31WithoutAnEligibleReplicaAnUncleanElectionTakesTheMostRecentLog) {
  absence_ = Absence::kWaitIsOver;
  LeaveAlone(3, 5, 60);
  Return(1, 5, 20);
  Return(3, -1, 0);
  Register(3, "new disk");
  Register(2);
  EXPECT_EQ(Outcome({}, /*unclean=*/true), "2 has not reported;");
  Return(2, 5, 60);
  EXPECT_EQ(Outcome(), "3 has lost its log;");
  EXPECT_EQ(Outcome({BrokerId(3)}), "[2]");
  EXPECT_TRUE(IsUncleanElection(partition_, Elected(/*unclean=*/true)));
  EXPECT_EQ(Elected(/*unclean=*/true).leader, BrokerId(2));
}

TEST_F(ComparisonRuleTest, B31ARestartedMemberStaysEligibleBesideMembersThatMayBeDead) {
  for (const int32_t id : {1, 2, 3}) Register(id);
  for (const int32_t id : {1, 2}) brokers_[BrokerId(id)].registration = state().registrations[BrokerId(id)];
  state().leader = BrokerId(1);
  state() = *Elect();
  EXPECT_THAT(state().eligible, ::testing::ElementsAre(::testing::Key(BrokerId(3))));
  brokers_.erase(BrokerId(1));
  Return(2, 5, 40);
  Return(3, 5, 60);
  EXPECT_EQ(Outcome(), "[3]");
}

TEST_F(ComparisonRuleTest, B31AnUnknownPositionProvesNothing) {
  absence_ = Absence::kWaitIsOver;
  LeaveAlone(1, -1, 0);
  MakeEligible(3, 0);
  Return(2, -1, 0);
  partition_.replicas = {BrokerId(1), BrokerId(2), BrokerId(3), BrokerId(4)};
  Return(4, -1, 0);
  EXPECT_EQ(Outcome(), "1 is offline;3 is offline;");
}

TEST_F(ComparisonRuleTest, B31ALeaderOfAnOlderReleaseEndsTheEligibility) {
  LeaveAlone(1, 5, 60);
  MakeEligible(2, 50);
  Return(1, 5, 60);
  EXPECT_EQ(Elected().eligible, state().eligible);
  brokers_[BrokerId(1)].features.clear();
  EXPECT_THAT(Elected().eligible, ::testing::IsEmpty());
}

TEST_F(ComparisonRuleTest, EligibleReplicasAndTheDetailsOfAReportAreStored) {
  LeaveAlone(1, 5, 60);
  MakeEligible(2, 50);
  state().unclean_epoch = LeaderEpoch(3);
  state().unclean_accepted = true;
  EXPECT_EQ(*cluster::DecodePartitionState(cluster::EncodePartitionState(state()), 0), state());
  cluster::RecoveryReport report;
  report.partitions[0] = {{}, LeaderEpoch(6), 70, false, 40, 10, {{LeaderEpoch(5), 55}, {LeaderEpoch(2), 45}}};
  report.partitions[1] = {{}, LeaderEpoch(6), 70, false};
  EXPECT_EQ(*cluster::DecodeRecoveryReport(cluster::EncodeRecoveryReport(report)), report);
}

TEST_F(ComparisonRuleTest, B26ASoleReplicaLeadsAtOnce) {
  LeaveAlone(1, 5, 60);
  partition_.replicas = {BrokerId(1)};
  Register(1);
  EXPECT_EQ(Elect()->leader, BrokerId(1));
}

TEST_F(ComparisonRuleTest, ThePositionOfASoleMemberIsStored) {
  for (const int32_t epoch : {-1, 5}) {
    for (const BrokerId leader : {kNoBroker, BrokerId(1)}) {
      LeaveAlone(1, epoch, int64_t{1} << 40);
      state().leader = leader;
      EXPECT_EQ(*cluster::DecodePartitionState(cluster::EncodePartitionState(state()), 0), state());
    }
  }
}

}  // namespace
}  // namespace synod::broker::controller
