// B23 and B24: a disk that hangs or fails costs its replicas and nothing else, and only until it works again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/replication/directories/two_directories.h"

namespace synod::broker::replication {
namespace {

class FailedDirectoryTest : public ::testing::Test {
 protected:
  FailedDirectoryTest() {
    for (const char* const topic : {"t", "other"}) cluster_.Create(topic, {1, 2, 3});
    EXPECT_EQ(cluster_.Home(1), "/a");
    EXPECT_EQ(cluster_.Home(1, "other"), "/b");
    EXPECT_TRUE(cluster_.Write());
  }
  bool InSyncWithin(size_t replicas, int seconds) {
    const bool reached =
        cluster_.RunUntil([&] { return cluster_.State()->isr.size() == replicas; }, absl::Seconds(seconds));
    cluster_.Run(absl::Milliseconds(50));
    return reached;
  }
  void ExpectRecovery() {
    ASSERT_TRUE(InSyncWithin(3, 30));
    EXPECT_TRUE(cluster_.Write());
    EXPECT_THAT(cluster_.Log(1), ::testing::IsSupersetOf(cluster_.acknowledged));
    for (const int32_t id : {2, 3}) EXPECT_EQ(cluster_.Log(id), cluster_.Log(1));
    EXPECT_EQ(cluster_.State("other")->version, 0) << "the other directory was disturbed";
  }
  TwoDirectories cluster_{3};
};

TEST_F(FailedDirectoryTest, B23HungLeaderHandsOverAndReturns) {
  cluster_.at(1).syncs.Hold();
  EXPECT_FALSE(cluster_.Write());
  EXPECT_TRUE(cluster_.Write("other"));
  ASSERT_TRUE(InSyncWithin(2, 8));
  EXPECT_EQ(cluster_.State()->leader, BrokerId(2));
  EXPECT_TRUE(cluster_.Write());
  cluster_.at(1).syncs.Release();
  ExpectRecovery();
}

TEST_F(FailedDirectoryTest, B23HungFollowerGoesOnFetchingForItsOtherDirectory) {
  cluster_.at(3).syncs.Hold();
  EXPECT_FALSE(cluster_.Write());
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(cluster_.Write("other"));
  ASSERT_TRUE(InSyncWithin(2, 8));
  EXPECT_TRUE(cluster_.Write());
  cluster_.at(3).syncs.Release();
  ExpectRecovery();
}

TEST_F(FailedDirectoryTest, B23LeadershipDoesNotFlapWhileAllDisksHang) {
  for (const int32_t id : {1, 2, 3}) cluster_.at(id).syncs.Hold();
  EXPECT_FALSE(cluster_.Write());
  cluster_.Run(absl::Seconds(10));
  const LeaderEpoch epoch = cluster_.State()->leader_epoch;
  cluster_.Run(2 * cluster_.options.replica_lag_time_max);
  EXPECT_EQ(cluster_.State()->leader_epoch, epoch);
  EXPECT_GE(cluster_.State()->isr.size(), 2u);
  for (const int32_t id : {1, 2, 3}) cluster_.at(id).syncs.Release();
  ExpectRecovery();
}

TEST_F(FailedDirectoryTest, B23ReadOnlyDirectoryIsOfflineUntilItTakesWrites) {
  cluster_.disk(1).SetOutage(sim::Outage::kReadOnly);
  EXPECT_FALSE(cluster_.Write());
  ASSERT_TRUE(InSyncWithin(2, 1));
  EXPECT_TRUE(cluster_.Write());
  cluster_.Run(absl::Seconds(5));
  EXPECT_EQ(cluster_.Describe(0).error_code, static_cast<int16_t>(ErrorCode::kKafkaStorageError));
  EXPECT_EQ(cluster_.Describe(1).topics.at(0).name, "other");
  EXPECT_EQ(cluster_.Move("/b"), ErrorCode::kKafkaStorageError);
  EXPECT_EQ(cluster_.Move("/a", "other"), ErrorCode::kKafkaStorageError);
  cluster_.disk(1).SetOutage(sim::Outage::kNone);
  ExpectRecovery();
}

TEST_F(FailedDirectoryTest, B23ReopenedLeaderNeverLeadsInItsOldEpoch) {
  cluster_.SetControllerAway(true);
  cluster_.disk(1).FailSync(sim::Fault::kIo);
  EXPECT_FALSE(cluster_.Write());
  cluster_.Run(absl::Seconds(10));
  ASSERT_EQ(cluster_.Home(1), "/a");
  EXPECT_NE(cluster_.Replica(1)->role(), Partition::Role::kLeader);
  cluster_.SetControllerAway(false);
  cluster_.Run(absl::Seconds(1));
  EXPECT_GT(cluster_.State()->leader_epoch, LeaderEpoch(0));
  ExpectRecovery();
}

TEST_F(FailedDirectoryTest, B24EmptyLeftoverDoesNotPassForTheReplicaOfAReplacedDisk) {
  cluster_.SetControllerAway(true);
  for (const int32_t id : {1, 2, 3}) cluster_.Crash(id);
  ASSERT_TRUE(cluster_.disk(1, 0).Rename("/a", "/replaced").ok());
  ASSERT_TRUE(cluster_.disk(1, 1).CreateDirectories("/b/t-0").ok());
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  cluster_.Run(absl::Seconds(1));
  cluster_.SetControllerAway(false);
  cluster_.Run(absl::Seconds(5));
  for (const int32_t id : {1, 2, 3}) EXPECT_EQ(cluster_.Log(id), cluster_.acknowledged) << id;
}

// A power failure could mix the sectors of both writes, and recovery would take that for corruption.
TEST(LogDirectories, B23NothingOverwritesAFailedWriteWhileTheBrokerExits) {
  ReplicaCluster cluster(1, 1);
  int fatal = 0;
  cluster.on_fatal = [&fatal](const absl::Status&) { ++fatal; };
  cluster.CreateTopic("t", {1});
  cluster.Run(absl::Seconds(1));
  const auto append = [&cluster] { return cluster.Replica(1)->Append(BatchBuilder().Add("k", "v", 1).Build()).error; };
  ASSERT_EQ(append(), ErrorCode::kNone);
  cluster.Run(absl::Seconds(1));
  cluster.disk(1).FailWrite(sim::Fault::kIo);
  ASSERT_EQ(append(), ErrorCode::kKafkaStorageError);
  ASSERT_EQ(fatal, 1);
  EXPECT_EQ(append(), ErrorCode::kKafkaStorageError);
}

TEST(LogDirectories, B24EmptyLeftoverInTheLastDirectoryDoesNotPassForTheReplicaOfARemovedOne) {
  TwoDirectories cluster(3);
  for (const char* const topic : {"other", "t"}) cluster.Create(topic, {1, 2, 3});
  ASSERT_EQ(cluster.Home(1), "/b");
  ASSERT_TRUE(cluster.Write());
  cluster.SetControllerAway(true);
  for (const int32_t id : {1, 2, 3}) cluster.Crash(id);
  ASSERT_TRUE(cluster.disk(1).CreateDirectories("/a/t-0").ok());
  for (const int32_t id : {2, 3}) cluster.Start(id);
  cluster.options.log_dirs = {"/a"};
  cluster.options.log_dir_removed = true;
  cluster.Start(1);
  cluster.Run(absl::Seconds(1));
  cluster.SetControllerAway(false);
  cluster.Run(absl::Seconds(5));
  for (const int32_t id : {1, 2, 3}) EXPECT_EQ(cluster.Log(id), cluster.acknowledged) << id;
}

TEST(LogDirectories, B24LastCopyInAnUnreadableDirectoryIsWaitedFor) {
  TwoDirectories cluster(1);
  cluster.Create("t", {1});
  ASSERT_TRUE(cluster.Write());
  cluster.Crash(1);
  cluster.disk(1).SetOutage(sim::Outage::kDead);
  cluster.Start(1);
  cluster.Run(absl::Seconds(5));
  EXPECT_EQ(cluster.Home(1), "");
  EXPECT_EQ(cluster.State()->leader, kNoBroker);
  cluster.Create("new", {1});
  EXPECT_TRUE(cluster.Write("new"));
  cluster.disk(1).SetOutage(sim::Outage::kNone);
  cluster.Run(absl::Seconds(5));
  EXPECT_TRUE(cluster.Write());
  EXPECT_EQ(cluster.Log(1), cluster.acknowledged);
}

TEST(LogDirectories, B23ADirectoryThatReopensFullDoesNotStayReportedAsFull) {
  // It may have space again before its first periodic check.
  for (int offline_ms = 100; offline_ms < 2000; offline_ms += 200) {
    TwoDirectories cluster(1);
    cluster.Crash(1);
    sim::SimDisk& disk = cluster.disk(1, 1);
    disk.Put("/b/other", std::string(1 << 20, 'x'));
    disk.SetOutage(sim::Outage::kDead);
    cluster.Start(1);
    cluster.Run(absl::Milliseconds(offline_ms));
    disk.SetCapacity(1 << 20);
    disk.SetOutage(sim::Outage::kNone);
    const auto& reported = cluster.at(1).info.disks.directories;
    ASSERT_TRUE(cluster.RunUntil([&] { return reported.contains("/b") && reported.at("/b") == "full"; }));
    disk.SetCapacity(4 << 20);
    cluster.Run(absl::Seconds(5));
    EXPECT_THAT(reported, ::testing::IsEmpty()) << offline_ms;
  }
}

TEST(LogDirectories, B25ReplicaReturnsToAnotherDirectoryOnlyIfItsRemovalWasDurable) {
  for (const bool durable : {false, true}) {
    TwoDirectories cluster(2);
    cluster.Create("t", {2, 1});
    ASSERT_TRUE(cluster.Write());
    ASSERT_EQ(cluster.Home(1), "/a");
    if (!durable) cluster.at(1).syncs.Hold();
    cluster.Assign({2});
    cluster::PartitionState state = *cluster.State();
    state.isr = {BrokerId(2)};
    state.leader_epoch = state.leader_epoch + 1;
    cluster.Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
    ASSERT_FALSE(cluster.disk(1).IsDirectory("/a/t-0"));
    cluster.disk(1).SetOutage(sim::Outage::kDead);
    cluster.at(1).replicas->directories().Find("/a")->Fail(absl::InternalError("injected I/O error"));
    cluster.at(1).syncs.Release();
    cluster.Assign({2, 1});
    cluster.Run(absl::Seconds(3));
    EXPECT_EQ(cluster.Home(1), durable ? "/b" : "");
    cluster.disk(1).SetOutage(sim::Outage::kNone);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.State()->isr.size() == 2; }));
    EXPECT_EQ(cluster.Log(1), cluster.acknowledged);
  }
}

TEST(LogDirectories, B24NewReplicasAreSpreadByFreeSpace) {
  TwoDirectories cluster(1);
  cluster.disk(1, 0).SetCapacity(1 << 20);
  cluster.disk(1, 1).SetCapacity(3 << 20);
  cluster.Run(absl::Seconds(2));
  cluster.Create("t", {1}, 8);
  EXPECT_EQ(cluster.Describe(0).topics.at(0).partitions.size(), 2u);
  EXPECT_EQ(cluster.Describe(1).topics.at(0).partitions.size(), 6u);
  EXPECT_EQ(cluster.Describe(1).total_bytes, 3 << 20);
}

TEST(LogDirectories, B24CordonedDirectoryGetsNoReplica) {
  TwoDirectories cluster(1, {.cordoned_log_dirs = {"/a"}});
  cluster.Create("t", {1}, 3);
  EXPECT_TRUE(cluster.Describe(0).is_cordoned);
  EXPECT_EQ(cluster.Describe(1).topics.at(0).partitions.size(), 3u);
  EXPECT_EQ(cluster.Move("/a"), ErrorCode::kInvalidReplicaAssignment);
}

TEST(LogDirectories, B20WithoutTheFeatureOnlyTheFirstIsUsedAndAnErrorEndsTheBroker) {
  TwoDirectories cluster(1, {.features_held_back = {"log.dirs"}});
  cluster.Create("t", {1}, 3);
  EXPECT_EQ(cluster.Describe(0).topics.at(0).partitions.size(), 3u);
  EXPECT_EQ(cluster.Move("/b"), ErrorCode::kUnsupportedVersion);
  bool ended = false;
  cluster.on_fatal = [&ended](const absl::Status&) { ended = true; };
  cluster.disk(1).FailSync(sim::Fault::kIo);
  EXPECT_FALSE(cluster.Write());
  EXPECT_TRUE(ended);
}

TEST(LogDirectories, CleanCloseEndsAlthoughTheBrokerRegistersAgainWhileADiskHangs) {
  TwoDirectories cluster(1);
  cluster.Create("t", {1});
  cluster.at(1).syncs.Hold();
  EXPECT_FALSE(cluster.Write());
  bool closed = false;
  cluster.at(1).replicas->CloseCleanly([&closed](const absl::Status& status) { closed = status.ok(); });
  cluster.DeleteTopic("t");
  cluster.Run(absl::Milliseconds(100));
  cluster.at(1).replicas->OnRegistered(cluster.at(1).registration);
  cluster.at(1).syncs.Release();
  EXPECT_TRUE(cluster.RunUntil([&] { return closed; }));
}

}  // namespace
}  // namespace synod::broker::replication
