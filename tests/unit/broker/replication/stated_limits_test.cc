// The rare cases in which the manual promises less than usual. Each test shows the case, and what still holds.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/replication/quarantine/quarantine.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

// No feature is in force at first, as in a cluster that has a broker of release 0.5.
class StatedLimitsTest : public ::testing::Test {
 protected:
  using Records = std::map<int64_t, std::string>;

  static BrokerOptions Options() {
    BrokerOptions options;
    options.topic_defaults = {{"segment.bytes", "4000"}, {"min.insync.replicas", "1"}};
    options.replica_lag_time_max = absl::Seconds(3);
    return options;
  }
  void SetUp() override {
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2});
    cluster_.Run(absl::Seconds(1));
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const auto sent = cluster_.Send(std::to_string(written_.size()) + std::string(1000, 'x'));
      ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }) && sent->acknowledged());
      written_[sent->offset] = sent->value;
    }
    cluster_.Run(2 * cluster_.options.high_watermark_checkpoint_interval);
  }
  bool InSync(size_t replicas) {
    return cluster_.RunUntil([&] { return cluster_.State()->isr.size() == replicas; });
  }

  ReplicaCluster cluster_{1, 2, Options()};
  Records written_;
};

// The records that it lacks go to the quarantine of the other replica, and the loss is listed.
TEST_F(StatedLimitsTest, B28AFollowerThatTruncatesItsDamageWhileItIsAdmittedCanBeElected) {
  Write(9);
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  ASSERT_TRUE(InSync(1));
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.RunUntil(
      [&] { return cluster_.Replica(2) != nullptr && cluster_.Replica(2)->role() == Partition::Role::kFollower; }));
  cluster_.at(2).store->HoldImage(true);
  ASSERT_TRUE(InSync(2));
  cluster_.Crash(1, sim::CrashKind::kKeepAll);
  cluster_.disk(2).FlipBit("/data/t-0/00000000000000000003.log", 500, 0);
  std::string out;
  ASSERT_TRUE(absl::IsDataLoss(cluster_.Replica(2)->log()->Read(3, 4, 4000, true, &out).status()));
  cluster_.Replica(2)->CheckInSync();
  cluster_.Run(absl::Milliseconds(100));
  ASSERT_EQ(cluster_.Replica(2)->log()->end_offset(), 3);
  cluster_.at(2).store->HoldImage(false);
  cluster_.Run(absl::Seconds(5));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(2));
  cluster_.Start(1);
  cluster_.Run(absl::Seconds(15));
  EXPECT_EQ(cluster_.Log(1), Records(written_.begin(), written_.find(3)));
  EXPECT_EQ(cluster_.at(1).replicas->directories().Find("/data")->quarantine()->truncated().size(), 1U);
  EXPECT_EQ(cluster_.at(2).replicas->unacknowledged_losses(), 1U);
}

// The leader cannot prove that its higher start is no damage.
TEST_F(StatedLimitsTest, B39ADeletionThatALoneLeaderOfRelease05AppliedIsUndone) {
  Write(9);
  cluster_.Crash(2, sim::CrashKind::kKeepAll);
  ASSERT_TRUE(InSync(1));
  ASSERT_TRUE(cluster_.Replica(1)->log()->RaiseStart(6).ok());
  cluster_.Run(absl::Seconds(1));
  cluster_.Crash(1, sim::CrashKind::kKeepAll);
  const std::vector<std::string> marks = cluster_.disk(1).Files("/data/t-0/start.");  // release 0.5 writes none
  ASSERT_EQ(marks.size(), 1U);
  ASSERT_TRUE(cluster_.disk(1).Remove(marks[0]).ok());
  cluster_.SetFeatures({std::string(cluster::kAgreedStartFeature)});
  for (const int32_t id : {1, 2}) cluster_.Start(id);
  ASSERT_TRUE(InSync(2));
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(cluster_.State()->start, AgreedStart());
  cluster_.Crash(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader == BrokerId(2); }));
  EXPECT_EQ(cluster_.Log(2), written_);
}

// Broker 1 resigns to broker 2, which crashes before it has created its directory.
class SoleHeirTest : public ::testing::Test {
 protected:
  void Produce(const std::vector<int32_t>& replicas) {
    cluster_.UseRealElections();
    cluster_.Run(absl::Seconds(1));
    cluster_.at(2).store->HoldImage(true);
    cluster_.CreateTopic("t", replicas);
    cluster_.Run(absl::Milliseconds(100));
    for (const std::string& value : {std::string("not committed"), std::string(1000, 'x')}) cluster_.Send(value);
    cluster_.Run(absl::Milliseconds(100));
  }
  void ResignAndCrashTheHeir() {
    cluster_.disk(1).FlipBit("/data/t-0/00000000000000000000.log", 500, 0);
    Partition* const first = cluster_.Replica(1);
    first->log()->DistrustPageCache();
    std::string out;
    ASSERT_TRUE(absl::IsDataLoss(first->log()->Read(1, 2, 4000, true, &out).status()));
    first->CheckInSync();
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader == BrokerId(2); }));
    ASSERT_EQ(cluster_.State()->isr.size(), 1U);
    cluster_.Crash(2);
    ASSERT_FALSE(cluster_.disk(2).IsDirectory("/data/t-0"));
    cluster_.Start(2);
    cluster_.Run(absl::Seconds(10));
  }

  ReplicaCluster cluster_;
};

TEST_F(SoleHeirTest, B10ThePartitionGoesOnIfItsFirstLeaderCommittedNothing) {
  Produce({1, 2});
  ResignAndCrashTheHeir();
  EXPECT_EQ(cluster_.State()->isr.size(), 2U);
  EXPECT_NE(cluster_.State()->leader, kNoBroker);
}

// Broker 1 cannot know what broker 3 has committed, so nothing tells this from an heir that has lost records.
TEST_F(SoleHeirTest, B10AfterAnEarlierLeaderTheChoiceIsLeftToAnOperator) {
  Produce({3, 1, 2});
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader == BrokerId(1); }));
  cluster_.Run(absl::Milliseconds(100));
  ResignAndCrashTheHeir();
  EXPECT_EQ(cluster_.State()->leader, kNoBroker);
  cluster_.UseRealElections(/*unclean=*/true);
  cluster_.Run(absl::Seconds(10));
  for (const int32_t id : {1, 2})
    EXPECT_EQ(cluster_.Log(id), (std::map<int64_t, std::string>{{0, "not committed"}})) << id;
}

}  // namespace
}  // namespace synod::broker::replication
