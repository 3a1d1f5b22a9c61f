// B12: brokers whose disk is full stay up, refuse writes, and go on when there is space.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/replication/replica_start.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class FullDiskTest : public ::testing::Test {
 protected:
  void Create(const std::vector<int32_t>& replicas, const std::string& topic = "t") {
    cluster_.CreateTopic(topic, replicas);
    cluster_.Run(absl::Milliseconds(200));
  }
  ErrorCode Write(const std::string& topic = "t") {
    const auto sent = cluster_.Send(std::string(4000, 'v'), -1, -1, topic);
    EXPECT_TRUE(cluster_.RunUntil([&] { return sent->answered; }));
    return sent->error;
  }
  void TakeAllSpace(int32_t id) { cluster_.disk(id).SetCapacity(cluster_.disk(id).used_bytes()); }
  void Free(int32_t id) {
    cluster_.disk(id).SetCapacity(sim::SimDisk::kUnlimited);
    cluster_.Run(absl::Seconds(3));
  }
  static BrokerOptions ShortLag() {
    BrokerOptions options;
    options.replica_lag_time_max = absl::Seconds(2);
    return options;
  }

  ReplicaCluster cluster_{1, 3, ShortLag()};
};

TEST_F(FullDiskTest, ALeaderRefusesWritesSurvivesARestartAndResumesAfterADeletion) {
  cluster_.disk(1).SetCapacity(240'000);  // the replica journal reserves 34 kB
  Create({1});
  size_t acknowledged = 0;
  while (Write() == ErrorCode::kNone) ++acknowledged;
  EXPECT_GT(acknowledged, 40u);
  cluster_.Crash(1);
  cluster_.Start(1);
  cluster_.Run(absl::Seconds(10));
  EXPECT_EQ(Write(), ErrorCode::kKafkaStorageError);
  EXPECT_TRUE(cluster_.at(1).replicas->directories().Find("/data")->log_files()->space()->full());
  EXPECT_EQ(cluster_.Log(1).size(), acknowledged);
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Seconds(2));
  Create({1}, "next");
  EXPECT_EQ(Write("next"), ErrorCode::kNone);
}

TEST_F(FullDiskTest, AFullDirectoryIsReportedUntilThereIsSpace) {
  const auto reported = [this] { return cluster_.at(1).info.disks.directories; };
  Create({1});
  TakeAllSpace(1);
  cluster_.Run(absl::Seconds(2));
  EXPECT_EQ(reported()["/data"], "full");
  Free(1);
  EXPECT_TRUE(reported().empty());
}

TEST_F(FullDiskTest, AFollowerLeavesTheInSyncSetAndReturns) {
  Create({1, 2, 3});
  ASSERT_EQ(Write(), ErrorCode::kNone);
  TakeAllSpace(3);
  EXPECT_EQ(Write(), ErrorCode::kNone);
  EXPECT_EQ(cluster_.State()->isr.size(), 2u);
  // It still follows deletions.
  ASSERT_EQ(cluster_.Replica(1)->start().DeleteBelow(1), ErrorCode::kNone);
  cluster_.Run(absl::Seconds(2));
  EXPECT_EQ(cluster_.Replica(3)->log()->start_offset(), 1);
  Free(3);
  EXPECT_EQ(cluster_.State()->isr.size(), 3u);
  EXPECT_EQ(cluster_.Log(3), cluster_.Log(1));
}

TEST_F(FullDiskTest, ALeaderHandsOverToTwoOthersInSync) {
  cluster_.UseRealElections();
  Create({1, 2, 3});
  Create({1, 2}, "pair");
  ASSERT_EQ(Write(), ErrorCode::kNone);
  TakeAllSpace(1);
  cluster_.Run(absl::Seconds(3));
  EXPECT_EQ(Write("pair"), ErrorCode::kKafkaStorageError);
  EXPECT_EQ(Write(), ErrorCode::kKafkaStorageError);
  cluster_.Run(absl::Seconds(1));
  EXPECT_EQ(cluster_.State("pair")->leader, BrokerId(1));
  EXPECT_EQ(cluster_.State()->leader, BrokerId(2));
  EXPECT_EQ(Write(), ErrorCode::kNone);
  EXPECT_EQ(cluster_.Log(2).size(), 2u);
}

TEST_F(FullDiskTest, LeadershipMovesSlowlyWhenAllDisksAreFull) {
  cluster_.UseRealElections();
  Create({1, 2, 3});
  ASSERT_EQ(Write(), ErrorCode::kNone);
  for (const int32_t id : {1, 2, 3}) TakeAllSpace(id);
  for (int i = 0; i < 100; ++i) {
    cluster_.Send("refused");
    cluster_.Run(absl::Milliseconds(100));
  }
  EXPECT_LE(cluster_.State()->leader_epoch.value(), 5) << "at most once in the lag time";
  for (const int32_t id : {1, 2, 3}) Free(id);
  EXPECT_EQ(Write(), ErrorCode::kNone);
}

TEST_F(FullDiskTest, ANewReplicaIsOpenedOnceThereIsSpace) {
  Create({1}, "first");
  TakeAllSpace(1);
  Create({1});
  EXPECT_EQ(cluster_.Replica(1), nullptr);
  Free(1);
  EXPECT_EQ(Write(), ErrorCode::kNone);
}

TEST_F(FullDiskTest, ALogThatCannotBeOpenedForLackOfDescriptorsIsKeptAndOpenedLater) {
  Create({1});
  ASSERT_EQ(Write(), ErrorCode::kNone);
  cluster_.Crash(1);
  cluster_.Start(1);
  cluster_.disk(1).SetMaxOpenFiles(0);
  cluster_.Run(absl::Seconds(3));
  EXPECT_EQ(cluster_.Replica(1), nullptr);
  cluster_.disk(1).ClearFaults();
  cluster_.Run(absl::Seconds(2));
  EXPECT_EQ(cluster_.Log(1).size(), 1u);
}

}  // namespace
}  // namespace synod::broker::replication
