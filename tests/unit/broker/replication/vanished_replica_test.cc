// B23: a replica whose files are gone when its failed log directory works again.
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "tests/unit/broker/replication/directories/two_directories.h"

namespace synod::broker::replication {
namespace {

class VanishedReplicaTest : public ::testing::Test {
 protected:
  // Gives broker 1 a new replica, which has fetched a committed record and is waiting for its first sync.
  void AddFollower() {
    cluster_.Create("t", {2});
    ASSERT_TRUE(cluster_.Write());
    cluster_.at(1).syncs.Hold();
    cluster_.Assign({2, 1});
    ASSERT_EQ(cluster_.Home(1), "/a");
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1)->high_watermark() == 1; }));
    ASSERT_EQ(cluster_.Replica(1)->own_offset(), 0);
  }
  bool JoinsInSyncSet() {
    cluster_.at(1).syncs.Release();
    return cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; });
  }
  void FailDisk() {
    cluster_.Replica(1)->directory()->Fail(absl::InternalError("injected I/O error"));
    cluster_.at(1).syncs.Release();
    cluster_.Run(absl::Milliseconds(200));
  }
  // Returns before the reopened log is synced.
  void FailDiskAndReopen() {
    FailDisk();
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1) != nullptr; }));
    ASSERT_EQ(cluster_.Replica(1)->log()->end_offset(), 1);
    ASSERT_EQ(cluster_.Replica(1)->own_offset(), 0);
  }
  void FailDiskAndLoseReplica() {
    const std::string home = cluster_.Home(1);
    FailDisk();
    ASSERT_TRUE(cluster_.disk(1, home == "/a" ? 0 : 1).Rename(home + "/t-0", "/lost").ok());
  }
  void ExpectCopiedAgain() {
    ASSERT_TRUE(JoinsInSyncSet());
    EXPECT_EQ(cluster_.Log(1), cluster_.acknowledged);
  }
  void ExpectOffline() {
    cluster_.Run(absl::Seconds(30));
    EXPECT_TRUE(cluster_.at(1).replicas->directories().all_open());
    EXPECT_EQ(cluster_.Replica(1), nullptr);
    EXPECT_TRUE(cluster_.at(1).replicas->offline().all().contains({"t", 0}));
  }
  TwoDirectories cluster_{2};
};

TEST_F(VanishedReplicaTest, B23IsCopiedAgainIfItWasNeverSynced) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  FailDiskAndLoseReplica();
  ExpectCopiedAgain();
}

TEST_F(VanishedReplicaTest, B23IsCopiedAgainIfItWasReopenedButNeverSynced) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_NO_FATAL_FAILURE(FailDiskAndReopen());
  FailDiskAndLoseReplica();
  ExpectCopiedAgain();
}

TEST_F(VanishedReplicaTest, B23StaysOfflineIfItWasElectedBeforeItsFirstSync) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  cluster_.UseRealElections(/*unclean=*/true);
  cluster_.Crash(2);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1)->role() == Partition::Role::kLeader; }));
  ASSERT_EQ(cluster_.Replica(1)->own_offset(), 0);
  FailDiskAndLoseReplica();
  ExpectOffline();
}

TEST_F(VanishedReplicaTest, B23StaysOfflineIfItHasReportedRecords) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_TRUE(JoinsInSyncSet());
  FailDiskAndLoseReplica();
  ExpectOffline();
}

TEST_F(VanishedReplicaTest, B23StaysOfflineIfItReportedRecordsBeforeItWasReopened) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_TRUE(JoinsInSyncSet());
  ASSERT_NO_FATAL_FAILURE(FailDiskAndReopen());
  FailDiskAndLoseReplica();
  ExpectOffline();
}

TEST_F(VanishedReplicaTest, B23StaysOfflineIfItReportedRecordsBeforeItWasMoved) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_TRUE(JoinsInSyncSet());
  ASSERT_EQ(cluster_.Move("/b"), ErrorCode::kNone);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Home(1) == "/b"; }));
  FailDiskAndLoseReplica();
  ExpectOffline();
}

TEST_F(VanishedReplicaTest, B23StaysOfflineIfItNeverLearnedThatItsRecordWasAcknowledged) {
  cluster_.Create("t", {2, 1});
  ASSERT_TRUE(cluster_.Write());
  ASSERT_NO_FATAL_FAILURE(FailDiskAndReopen());
  ASSERT_EQ(cluster_.Replica(1)->high_watermark(), 0);
  FailDiskAndLoseReplica();
  ExpectOffline();
}

TEST_F(VanishedReplicaTest, B23IsNoLongerReportedOfflineOnceItsTopicIsDeleted) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_TRUE(JoinsInSyncSet());
  FailDiskAndLoseReplica();
  ExpectOffline();
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Seconds(5));
  EXPECT_TRUE(cluster_.at(1).info.disks.offline.empty());
}

TEST_F(VanishedReplicaTest, B23IsNoLongerReportedOfflineIfItsTopicIsDeletedTogetherWithAChangeOfSettings) {
  ASSERT_NO_FATAL_FAILURE(AddFollower());
  ASSERT_TRUE(JoinsInSyncSet());
  FailDiskAndLoseReplica();
  ExpectOffline();
  cluster::Write settings =
      cluster::Write::Put("/config/brokers/1", cluster::EncodeConfig({{"log.retention.ms", "1000000"}}));
  settings.make_parents = true;
  cluster_.ensemble.Commit({std::move(settings), cluster::Write::DeleteTree(cluster::TopicPath("t"))});
  cluster_.Run(absl::Seconds(5));
  EXPECT_TRUE(cluster_.at(1).info.disks.offline.empty());
}

// The simulated disk never loses a new directory, so a file stands in for the replica's.
TEST(LogDirectories, NamesFoundAtTheStartSurviveAPowerCutWithoutAWriteAheadLog) {
  TwoDirectories cluster(1);
  sim::SimDisk disk;
  ASSERT_TRUE(disk.CreateDirectories("/a").ok());
  ASSERT_TRUE(disk.Open("/a/t-0", storage::OpenMode::kCreate).ok());
  log::Volume volume = cluster.at(1).replicas->directories().Find("/a")->volume();
  volume.files = &disk;
  volume.wal.max_bytes = 0;
  LogDirectory directory({&cluster.options, &cluster.clock, &cluster.loop, &cluster.at(1).image}, volume, 1);
  ASSERT_TRUE(directory.Start().ok());
  Random random(1);
  disk.Crash(&random, sim::CrashKind::kLoseAll);
  EXPECT_TRUE(disk.Exists("/a/t-0"));
}

}  // namespace
}  // namespace synod::broker::replication
