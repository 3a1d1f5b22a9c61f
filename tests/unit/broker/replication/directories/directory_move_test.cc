// B25: a replica moves between log directories without losing a record. It is the only one, so no peer hides a loss.
#include <gtest/gtest.h>

#include <functional>

#include "broker/cluster/throttle_settings.h"
#include "broker/cluster/znode_codec.h"
#include "tests/unit/broker/replication/directories/two_directories.h"

namespace synod::broker::replication {
namespace {

struct MovingReplica : TwoDirectories {
  explicit MovingReplica(int kilobytes) : TwoDirectories(1) {
    Create("t", {1});
    for (int i = 0; i < kilobytes; ++i) EXPECT_TRUE(Write());
    Run(absl::Milliseconds(50));
  }
  void Throttle(const std::string& rate) {
    Put("/config/brokers/1", cluster::EncodeConfig({{std::string(cluster::kLogDirMoveRate), rate}}));
  }
  void ExpectOneWholeCopy() {
    Run(absl::Seconds(4));
    const int64_t last = acknowledged.rbegin()->first;
    ASSERT_TRUE(Write());
    EXPECT_GT(acknowledged.rbegin()->first, last);
    EXPECT_EQ(Log(1), acknowledged);
    for (const size_t directory : {0, 1}) {
      for (const std::string& file : disk(1, directory).Files())
        EXPECT_TRUE(!file.ends_with(".log") || file.starts_with(Home(1) + "/t-0/")) << file;
    }
  }
};

// Starts a move for each write and each sync that it makes on each disk. `fail` gets the number of calls to let pass.
void AtEveryStepOfAMove(const std::function<void(MovingReplica&, sim::SimDisk&, bool sync, uint64_t skip)>& fail) {
  for (const size_t directory : {0, 1}) {
    for (const bool sync : {false, true}) {
      MovingReplica undisturbed(5);
      const sim::SimDisk& disk = undisturbed.disk(1, directory);
      const auto calls = [&] { return sync ? disk.syncs() : disk.writes(); };
      undisturbed.Move("/b");
      const uint64_t before = calls();
      ASSERT_TRUE(undisturbed.RunUntil([&] { return undisturbed.Home(1) == "/b"; }));
      ASSERT_GT(calls(), before);
      for (uint64_t skip = 0; skip < calls() - before; ++skip) {
        SCOPED_TRACE(::testing::Message() << (sync ? "sync " : "write ") << skip << " of disk " << directory);
        MovingReplica cluster(5);
        cluster.Move("/b");
        fail(cluster, cluster.disk(1, directory), sync, skip);
        cluster.ExpectOneWholeCopy();
      }
    }
  }
}

TEST(DirectoryMove, B25CrashAtEveryStepLeavesOneWholeCopy) {
  for (const sim::CrashKind kind : {sim::CrashKind::kLoseAll, sim::CrashKind::kScatter, sim::CrashKind::kKeepAll}) {
    AtEveryStepOfAMove([kind](MovingReplica& cluster, sim::SimDisk& disk, bool sync, uint64_t skip) {
      sync ? disk.StopAfterSyncs(skip) : disk.StopAfterWrites(skip);
      ASSERT_TRUE(cluster.RunUntil([&] { return disk.stopped(); }));
      cluster.Crash(1, kind);
      cluster.Start(1);
    });
  }
}

TEST(DirectoryMove, B24NoReplicaIsStoredInABareMountPoint) {
  MovingReplica cluster(5);
  cluster.Crash(1, sim::CrashKind::kKeepAll);
  cluster.disk(1, 1).Put("/b/meta.properties", "broker.id=1\n");
  cluster.Start(1);
  cluster.Run(absl::Seconds(1));
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  ASSERT_TRUE(cluster.disk(1, 1).Remove("/b/meta.properties").ok());
  cluster.ExpectOneWholeCopy();
  EXPECT_EQ(cluster.Home(1), "/a");
  cluster.Create("u", {1});
  EXPECT_FALSE(cluster.disk(1, 1).IsDirectory("/b/u-0"));
}

TEST(DirectoryMove, B25ErrorAtEveryStepLeavesOneWholeCopy) {
  for (const sim::Fault fault : {sim::Fault::kIo, sim::Fault::kNoSpace}) {
    AtEveryStepOfAMove([fault](MovingReplica& cluster, sim::SimDisk& disk, bool sync, uint64_t skip) {
      sync ? disk.FailSync(fault, skip) : disk.FailWrite(fault, skip);
      ASSERT_TRUE(cluster.RunUntil([&] { return !disk.will_fail(); }));
    });
  }
}

TEST(DirectoryMove, B12AnInterruptedMoveWaitsForDescriptors) {
  MovingReplica cluster(5);
  cluster.Crash(1, sim::CrashKind::kKeepAll);
  const std::string ready = std::string("/a") + kReadyFolder;
  ASSERT_TRUE(cluster.disk(1).CreateDirectories(ready).ok());
  ASSERT_TRUE(cluster.disk(1).Rename("/a/t-0", ready + "/t-0").ok());
  cluster.disk(1, 1).SetOutage(sim::Outage::kDead);
  cluster.Start(1);
  cluster.Run(absl::Seconds(1));
  cluster.disk(1).SetMaxOpenFiles(0);
  cluster.disk(1, 1).SetOutage(sim::Outage::kNone);
  cluster.Run(absl::Seconds(5));
  EXPECT_TRUE(cluster.at(1).replicas->directories().all_open());
  cluster.disk(1).SetMaxOpenFiles(1000);
  cluster.ExpectOneWholeCopy();
}

TEST(DirectoryMove, B25PowerCutAfterTheSwitchLosesNothing) {
  MovingReplica cluster(5);
  ASSERT_EQ(cluster.Move("/b/"), ErrorCode::kNone);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Home(1) == "/b"; }));
  cluster.Crash(1);
  cluster.Start(1);
  cluster.ExpectOneWholeCopy();
  EXPECT_EQ(cluster.Home(1), "/b");
}

TEST(DirectoryMove, B25ThrottledMoveShowsAFutureReplicaAndKeepsTheLeaderWriting) {
  MovingReplica cluster(100);
  cluster.Throttle("10000");
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  cluster.Run(absl::Seconds(5));
  const auto future = cluster.Describe(1).topics.at(0).partitions.at(0);
  EXPECT_TRUE(future.is_future_key);
  EXPECT_NEAR(future.partition_size, 50'000, 12'000);
  EXPECT_NEAR(future.offset_lag, 50, 15);
  EXPECT_FALSE(cluster.Describe(0).topics.at(0).partitions.at(0).is_future_key);
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(cluster.Write());
    cluster.Run(absl::Milliseconds(500));
  }
  EXPECT_EQ(cluster.Home(1), "/b");
  EXPECT_EQ(cluster.State()->leader_epoch, LeaderEpoch(0));
  cluster.ExpectOneWholeCopy();
}

TEST(DirectoryMove, B25MoveResumesAfterARestartAndIsCancelledByAMoveBack) {
  MovingReplica cluster(20);
  cluster.Throttle("1000");
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  cluster.Run(absl::Seconds(2));
  cluster.Crash(1);
  cluster.Start(1);
  cluster.Run(absl::Seconds(2));
  EXPECT_TRUE(cluster.Describe(1).topics.at(0).partitions.at(0).is_future_key);
  ASSERT_EQ(cluster.Move("/a"), ErrorCode::kNone);
  cluster.ExpectOneWholeCopy();
  EXPECT_EQ(cluster.Home(1), "/a");
}

// Cancels a move while its target cannot delete the copy, for too short a time to go offline.
void CancelDuringATargetFault(MovingReplica& cluster, bool read_only) {
  cluster.Throttle("4000");
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  cluster.Run(absl::Seconds(2));
  sim::SimDisk& target = cluster.disk(1, 1);
  read_only ? target.SetOutage(sim::Outage::kReadOnly) : target.SetMaxOpenFiles(0);
  ASSERT_EQ(cluster.Move("/a"), ErrorCode::kNone);
  cluster.Run(absl::Seconds(3));
  target.SetOutage(sim::Outage::kNone);
  target.ClearFaults();
  ASSERT_FALSE(target.Files("/b/moves/").empty());
  ASSERT_EQ(cluster.at(1).replicas->directories().Find("/b")->failures(), 0u);
}

TEST(DirectoryMove, B25CancelledCopyIsDeletedWhenItsDiskWorksAgain) {
  for (const bool read_only : {false, true}) {
    MovingReplica cluster(40);
    ASSERT_NO_FATAL_FAILURE(CancelDuringATargetFault(cluster, read_only));
    cluster.ExpectOneWholeCopy();
    EXPECT_EQ(cluster.Home(1), "/a");
  }
}

TEST(DirectoryMove, B25LateDeletionOfACancelledCopySparesTheNextMove) {
  MovingReplica cluster(40);
  ASSERT_NO_FATAL_FAILURE(CancelDuringATargetFault(cluster, /*read_only=*/true));
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Home(1) == "/b"; }));
  cluster.ExpectOneWholeCopy();
}

TEST(DirectoryMove, RefusesUnknownPathsUnknownReplicasAndFullDisks) {
  MovingReplica cluster(1);
  for (const char* const path : {"", "b", "/c", "/b/t-0"})
    EXPECT_EQ(cluster.Move(path), ErrorCode::kLogDirNotFound) << path;
  EXPECT_EQ(cluster.Move("/b", "unknown"), ErrorCode::kReplicaNotAvailable);
  cluster.disk(1, 1).SetCapacity(cluster.disk(1, 1).used_bytes());
  cluster.Run(absl::Seconds(2));
  EXPECT_EQ(cluster.Move("/b"), ErrorCode::kKafkaStorageError);
}

TEST(DirectoryMove, B12NeverFillsItsTarget) {
  MovingReplica cluster(100);
  sim::SimDisk& target = cluster.disk(1, 1);
  const auto leave_free = [&](uint64_t bytes) {
    target.SetCapacity(target.used_bytes() + bytes);
    cluster.Run(absl::Seconds(2));
  };
  leave_free(100'000);
  EXPECT_EQ(cluster.Move("/b"), ErrorCode::kKafkaStorageError);
  leave_free(200'000);
  cluster.Throttle("1000");
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  leave_free(50'000);
  cluster.Run(absl::Seconds(3));
  EXPECT_TRUE(cluster.at(1).replicas->moves().all().empty()) << "something else has taken the room";
  EXPECT_FALSE(cluster.at(1).replicas->directories().Find("/b")->log_files()->space()->full());
  cluster.ExpectOneWholeCopy();
}

TEST(DirectoryMove, EmptyLeftoverInTheTargetIsRemoved) {
  MovingReplica cluster(1);
  cluster.Crash(1);
  ASSERT_TRUE(cluster.disk(1, 1).CreateDirectories("/b/t-0").ok());
  cluster.Start(1);
  cluster.Run(absl::Seconds(1));
  ASSERT_EQ(cluster.Move("/b"), ErrorCode::kNone);
  cluster.ExpectOneWholeCopy();
  EXPECT_EQ(cluster.Home(1), "/b");
}

}  // namespace
}  // namespace synod::broker::replication
