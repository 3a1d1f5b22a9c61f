// Rule K12: who leads after the ensemble has lost history.
#include "broker/controller/recovery_rule.h"

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_layout.h"
#include "gtest/gtest.h"

namespace synod::broker::controller {
namespace {

std::vector<BrokerId> BrokerIds(const std::vector<int32_t>& numbers) { return {numbers.begin(), numbers.end()}; }

class RecoveryRuleTest : public ::testing::Test {
 protected:
  // The backup has broker 1 leading [1,2] in epoch 5.
  RecoveryRuleTest() {
    restored_.replicas = BrokerIds({1, 2});
    restored_.state = {BrokerId(1), LeaderEpoch(5), 1, restored_.replicas, {{BrokerId(1), {1, "disk"}}}};
  }
  void ReportNothing(int32_t id, const char* disk = "disk") {
    brokers_[BrokerId(id)].registration = {100, disk};
    reports_[BrokerId(id)] = nullptr;
  }
  cluster::ReplicaReport& Report(int32_t id, int32_t epoch, int32_t leader, const std::vector<int32_t>& replicas,
                                 int32_t last_epoch, int64_t end) {
    ReportNothing(id);
    const std::vector<BrokerId> ids = BrokerIds(replicas);
    lines_[id] = {{LeaderEpoch(epoch), BrokerId(leader), ids, {}, {}, ids, ids, {}}, LeaderEpoch(last_epoch), end};
    reports_[BrokerId(id)] = &lines_[id];
    return lines_[id];
  }
  std::string Decide(const std::vector<int32_t>& without = {}) {
    const RecoveryDecision decision = DecideRecovery(restored_, reports_, brokers_, BrokerIds(without), LeaderEpoch(0));
    std::string text;
    for (const auto& [id, reason] : decision.waits_for) absl::StrAppend(&text, id.value(), " ", reason, ";");
    if (!decision.partition.has_value()) return text;
    const cluster::PartitionState& state = *decision.partition->state;
    return absl::StrCat(state.leader.value(), " leads ", ToString(decision.partition->replicas), " in ",
                        state.leader_epoch.value(), ", ISR ", ToString(state.isr), ", counted ",
                        ToString(state.recovered.brokers));
  }

  cluster::PartitionInfo restored_;
  Brokers brokers_;
  std::map<int32_t, cluster::ReplicaReport> lines_;
  ReplicaReports reports_;
};

// Broker 1 committed its record of epoch 5 in epoch 7, without writing. Broker 2's batch of epoch 6 never was.
TEST_F(RecoveryRuleTest, K12TheLastLeaderLeadsEvenIfAnotherLogHasALaterBatch) {
  Report(1, 7, 1, {1, 2}, 5, 11);
  EXPECT_EQ(Decide(), "2 is offline;");
  Report(2, 6, 2, {1, 2}, 6, 11);
  EXPECT_EQ(Decide(), "1 leads [1,2] in 10007, ISR [1], counted [1,2]");
}

TEST_F(RecoveryRuleTest, K12AReplicaThatMissedADeletionIsNotInSync) {
  Report(1, 7, 1, {1, 2}, 7, 65).start_offset = 56;
  Report(2, 7, 1, {1, 2}, 7, 65).start_offset = 28;
  EXPECT_EQ(Decide(), "1 leads [1,2] in 10007, ISR [1], counted [1,2]");
  lines_[2].start_offset = 56;
  EXPECT_EQ(Decide(), "1 leads [1,2] in 10007, ISR [1,2], counted [1,2]");
}

TEST_F(RecoveryRuleTest, B39TheStartIsTheLatestThatAReplicaHasStored) {
  const auto start = [this] {
    return DecideRecovery(restored_, reports_, brokers_, {}, LeaderEpoch(0)).partition->state->start;
  };
  restored_.state->start = AgreedStart{.offset = 10};
  Report(1, 7, 1, {1, 2}, 7, 65).start_offset = 60;  // it has erased for itself
  Report(2, 7, 1, {1, 2}, 7, 65);
  EXPECT_EQ(start(), std::nullopt);
  lines_[1].stored_start = {LeaderEpoch(6), {.offset = 28}};
  lines_[2].stored_start = {LeaderEpoch(6), {.offset = 56, .deleted = 50}};
  EXPECT_EQ(start(), lines_[2].stored_start.start);
  EXPECT_EQ(Decide(), "1 leads [1,2] in 10007, ISR [1,2], counted [1,2]");
  lines_[1].stored_start = {LeaderEpoch(7), {}};  // after a rewind
  EXPECT_EQ(start(), AgreedStart());
}

TEST_F(RecoveryRuleTest, B40TheLastLeaderDoesNotLeadAgainOnAnOutdatedDisk) {
  Report(1, 7, 1, {1, 2}, 7, 20).outdated = true;
  Report(2, 7, 1, {1, 2}, 7, 65);
  EXPECT_EQ(Decide(), "2 leads [1,2] in 10007, ISR [2], counted [1,2]");
}

TEST_F(RecoveryRuleTest, K12APartitionThatMovedIsFollowedToItsNewReplicas) {
  Report(1, 6, 3, {3, 4}, -1, -1);
  EXPECT_EQ(Decide(), "3 is offline;4 is offline;");
  Report(3, 8, 4, {4, 5}, -1, -1);
  Report(4, 8, 4, {4, 5}, 8, 50);
  EXPECT_EQ(Decide(), "5 is offline;");
  Report(5, 8, 4, {4, 5}, 8, 50);
  EXPECT_EQ(Decide(), "4 leads [4,5] in 10008, ISR [4,5], counted [1,3,4,5]") << "broker 2 is not needed";
}

TEST_F(RecoveryRuleTest, K12ALastLeaderWithoutItsLogKeepsThePartitionOfflineUntilItIsLeftOut) {
  const char* const recovered = "1 leads [1,2] in 10006, ISR [1], counted [1]";
  Report(1, 6, 2, {1, 2}, 6, 40);
  EXPECT_EQ(Decide({2}), recovered);
  ReportNothing(2, "new disk");
  EXPECT_EQ(Decide(), "2 has lost its data;");
  EXPECT_EQ(Decide({2}), recovered);
  Report(2, 6, 2, {1, 2}, -1, 0);
  EXPECT_EQ(Decide(), "2 was the last leader and has lost its log;");
  Report(2, 6, 2, {1, 2}, 6, 50).damaged = true;
  EXPECT_EQ(Decide(), "2 has a damaged log;");
  EXPECT_EQ(Decide({2}), recovered);
  lines_[2].damaged = false;
  EXPECT_EQ(Decide({2}), "2 leads [1,2] in 10006, ISR [2], counted [1,2]") << "a broker that is back is used";
}

TEST_F(RecoveryRuleTest, K12AnEmptyLogOnANewDiskDoesNotHideTheLossOfTheOldOne) {
  ReportNothing(1, "new disk");
  ReportNothing(2);
  reports_[BrokerId(1)] = &(lines_[1] = {{}, kNoEpoch, 0});
  EXPECT_EQ(Decide(), "1 has lost its data;");
}

TEST_F(RecoveryRuleTest, K12LogsThatEndBeforeTheRestoredPositionNeedAnOperator) {
  restored_.state->isr = BrokerIds({1});
  restored_.state->alone_at = {LeaderEpoch(4), 30};
  Report(1, 3, 1, {1, 2}, 3, 15);
  Report(2, 3, 1, {1, 2}, 3, 15);
  EXPECT_EQ(Decide(), "1 has an outdated log;");
  EXPECT_EQ(Decide({1}), "1 leads [1,2] in 10005, ISR [1,2], counted [1,2]");
}

TEST_F(RecoveryRuleTest, K12WithoutJournalsTheMostRecentLogLeadsAndWithoutLogsItStartsEmpty) {
  Report(1, -1, -1, {}, 5, 90);
  Report(2, -1, -1, {}, 6, 20);
  EXPECT_EQ(Decide(), "2 leads [1,2] in 10006, ISR [2], counted [1,2]");
  ReportNothing(1, "new disk");
  ReportNothing(2);
  EXPECT_EQ(Decide(), "1 has lost its data;");
  ReportNothing(1);
  EXPECT_EQ(Decide(), "1 leads [1,2] in 10005, ISR [1,2], counted [1,2]");
}

TEST_F(RecoveryRuleTest, K12ALogThatMissedAnEarlierRecoveryIsNotCounted) {
  Report(1, 10006, 1, {1, 2}, 10006, 45);
  Report(2, 7, 2, {1, 2}, 7, 50);
  EXPECT_EQ(Decide(), "1 leads [1,2] in 20006, ISR [1], counted [1]");
}

TEST(GivenUpForTest, ABrokerIsGivenUpOnlyForThePartitionsThatWaitedForIt) {
  cluster::ClusterImage image;
  int64_t zxid = 0;
  const auto store = [&](const std::string& data) {
    ++zxid;
    image.Apply({{cluster::RecoveryStatusPath("t"), data, 0, 1, zxid}}, zxid);
    return image.history().statuses.at("t");
  };
  const auto give_up = [&](const cluster::RecoveryStatus& status, const cluster::RecoveryStatus* seen = nullptr) {
    return store(
        *cluster::AddBrokersToLeaveOut(cluster::EncodeRecoveryStatus(status), {2}, seen != nullptr ? *seen : status));
  };
  const auto given_up = [&](int32_t index) { return GivenUpFor(image, TopicPartition{"t", index}); };
  cluster::RecoveryStatus status =
      give_up({.waiting = {{{BrokerId(2), "is offline"}, {0}}, {{BrokerId(3), "is offline"}, {0, 1}}}, .without = {}});
  EXPECT_EQ(given_up(0), BrokerIds({2}));
  EXPECT_EQ(given_up(1), BrokerIds({}));

  status.waiting[{BrokerId(2), "is offline"}] = {2};
  store(cluster::EncodeRecoveryStatus(status));
  EXPECT_EQ(given_up(2), BrokerIds({})) << "it began to wait later";
  const cluster::RecoveryStatus seen = status;
  status.waiting[{BrokerId(2), "is offline"}] = {2, 3};
  give_up(status, &seen);
  EXPECT_EQ(given_up(2), BrokerIds({2}));
  EXPECT_EQ(given_up(3), BrokerIds({})) << "it began to wait while the operator read the question";
  EXPECT_EQ(given_up(0), BrokerIds({2})) << "it still waits for broker 3";

  store(R"({"version":1,"history":0,"waiting":[],"without":[2]})");
  EXPECT_EQ(given_up(1), BrokerIds({2})) << "the tool of release 0.5 names no partitions";
}

TEST(SaferCleanupTest, K12DeletesOnlyWhatBothSettingsWould) {
  EXPECT_EQ(SaferCleanup({10, -1, true, 5, 5}, {20, 7, false, 0, 0}), (cluster::Cleanup{20, -1, false, 0, 0}));
}

}  // namespace
}  // namespace synod::broker::controller
