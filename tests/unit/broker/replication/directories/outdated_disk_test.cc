// B40: the ensemble recognizes a log directory that went back to an earlier copy.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/losses.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/log_files.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class OutdatedDiskTest : public ::testing::Test {
 protected:
  using Files = std::map<std::string, std::string>;
  using Lines = std::vector<std::string>;

  OutdatedDiskTest() {
    cluster_.keeps_disk_counters = true;
    for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
    cluster_.UseRealElections();
    cluster_.Run(absl::Seconds(1));
  }
  void Create(const std::vector<int32_t>& replicas) {
    cluster_.CreateTopic("t", replicas);
    cluster_.Run(absl::Seconds(1));
    Write(3);
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const auto sent = cluster_.Send("v");
      ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
    }
    cluster_.Run(absl::Seconds(6));
  }
  Files Copy(int32_t id) {
    Files files;
    for (const std::string& path : cluster_.disk(id).Files("/data/")) files[path] = cluster_.disk(id).Contents(path);
    return files;
  }
  // `replace`: the later files go too.
  void Restore(int32_t id, const Files& files, bool replace = true) {
    cluster_.Crash(id, sim::CrashKind::kKeepAll);
    sim::SimDisk& disk = cluster_.disk(id);
    if (replace) {
      ASSERT_TRUE(log::RemoveTree(&disk, "/data").ok());
    }
    for (const auto& [path, bytes] : files) {
      ASSERT_TRUE(disk.CreateDirectories(path.substr(0, path.rfind('/'))).ok());
      disk.Put(path, bytes);
    }
    cluster_.Start(id);
  }
  Lines Losses() {
    cluster_.Run(absl::Seconds(10));
    Lines lines;
    for (const auto& [id, loss] : cluster_.at(3).image.losses().entries())
      lines.push_back((loss.possible ? "possible " : "") + loss.kind + " " + DescribeRanges(loss));
    return lines;
  }
  std::string Counter() { return cluster_.ensemble.Get(cluster::DiskCounterPath(BrokerId(1), "data"))->data; }

  ReplicaCluster cluster_{1, 0};
};

TEST_F(OutdatedDiskTest, ASoleReplicaLeadsAndListsOnePossibleLoss) {
  Create({1});
  const Files copy = Copy(1);
  Write(2);
  Restore(1, copy);
  const Lines listed = {"possible outdated-disk t-0 from offset 3"};
  EXPECT_EQ(Losses(), listed);
  Write(1);
  cluster_.Crash(1);
  cluster_.Start(1);
  EXPECT_EQ(Losses(), listed);
}

TEST_F(OutdatedDiskTest, SoDoesOneThatWasCreatedAfterTheCopy) {
  const Files copy = Copy(1);
  Create({1});
  Restore(1, copy);
  EXPECT_EQ(Losses(), Lines{"possible outdated-disk t-0 from offset 0"});
}

TEST_F(OutdatedDiskTest, ACopyThatIsWrittenOverTheDirectoryCountsToo) {
  Create({1});
  const Files copy = Copy(1);
  Write(2);
  Restore(1, copy, /*replace=*/false);
  EXPECT_EQ(Losses(), Lines{"possible outdated-disk t-0 from offset 3"});
}

TEST_F(OutdatedDiskTest, AFollowerCatchesUpAndListsNothing) {
  Create({2, 1});
  const Files copy = Copy(1);
  Write(2);
  const std::string counter = Counter();
  Restore(1, copy);
  EXPECT_EQ(Losses(), Lines{});
  EXPECT_EQ(cluster_.Log(1).size(), 5u);
  EXPECT_GT(Counter(), counter);
}

TEST_F(OutdatedDiskTest, NoPowerCutLooksLikeAnEarlierCopy) {
  Create({1});
  for (int64_t ms = 0; ms < 40; ++ms) {
    cluster_.Crash(1);
    cluster_.Start(1);
    cluster_.Run(absl::Milliseconds(ms));
  }
  EXPECT_EQ(Losses(), Lines{});
}

TEST_F(OutdatedDiskTest, AnIdleBrokerWritesNoCounter) {
  Create({1});
  const std::string counter = Counter();
  cluster_.Run(absl::Minutes(1));
  EXPECT_EQ(Counter(), counter);
}

}  // namespace
}  // namespace synod::broker::replication
