// Rule K15: a broker notices that the ensemble was rolled back, and nothing else looks like that.
#include "broker/replication/quarantine/rollback_guard.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "gtest/gtest.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

// The brokers of `disks_` only lend their log directories. The guards use an ensemble of their own.
class RollbackGuardTest : public ::testing::Test {
 protected:
  struct Guarded {
    cluster::ClusterImage image;
    std::unique_ptr<sim::MemoryEnsemble::Client> client;
    std::unique_ptr<RollbackGuard> guard;
    bool restarts = false;
  };

  RollbackGuardTest() {
    Put(&ensemble_, id_path_, cluster::EncodeClusterId("cluster"));
    for (const int32_t id : {1, 2}) Start(id);
    disks_.Run(absl::Seconds(1));
    snapshot_ = ensemble_.tree();
    for (const int32_t id : {1, 2}) Change(id);
    disks_.Run(absl::Seconds(1));
  }

  static void Put(sim::MemoryEnsemble* ensemble, const std::string& path, const std::string& data) {
    cluster::Write write = cluster::Write::Put(path, data);
    write.make_parents = true;
    ASSERT_EQ(ensemble->Commit({write}).result, cluster::WriteResult::kDone);
  }
  // After a power cut.
  void Start(int32_t id) {
    brokers_.erase(id);
    if (disks_.up(id)) disks_.Crash(id);
    disks_.Start(id);
    Guarded& one = brokers_[id];
    one.client = ensemble_.NewClient();
    one.guard = std::make_unique<RollbackGuard>(RollbackGuard::Parts{
        BrokerId(id), one.client.get(), &one.image, &disks_.clock, &disks_.loop, [&one] { one.restarts = true; }});
    one.client->OnSession([&one](sim::SessionEvent event) {
      if (event != sim::SessionEvent::kBack) one.guard->OnSessionLost(event == sim::SessionEvent::kNew);
    });
    one.guard->Start(&disks_.at(id).replicas->directories(), [] {});
  }
  void StartAndSettle(int32_t id) {
    Start(id);
    disks_.Run(absl::Seconds(1));
  }
  void Change(int32_t id, const std::string& path = "/changed") {
    brokers_.at(id).guard->Commit({cluster::Write::Put(path, "")}, [](const cluster::WriteOutcome&) {});
  }
  // Brokers write /cluster/id only to begin a history.
  int32_t Histories() const { return ensemble_.Get(id_path_)->version; }
  size_t Losses() const { return ensemble_.tree().Children(std::string(cluster::kLossesPath)).size(); }

  const std::string id_path_{cluster::kClusterIdPath};
  ReplicaCluster disks_{1, 2};
  sim::MemoryEnsemble ensemble_{&disks_.loop, &disks_.clock, 1};
  sim::MemoryTree snapshot_;
  std::map<int32_t, Guarded> brokers_;
};

TEST_F(RollbackGuardTest, K15BrokersThatStartTogetherOrInTurnBeginOneHistoryThoughTheZxidHasCaughtUp) {
  int64_t floor = 0;
  for (const bool together : {true, false}) {
    brokers_.clear();
    const int64_t lost = ensemble_.tree().zxid();
    ensemble_.Restore(snapshot_);
    while (ensemble_.tree().zxid() <= lost) Put(&ensemble_, "/other-application", "");
    together ? Start(1) : StartAndSettle(1);
    StartAndSettle(2);
    StartAndSettle(1);
    EXPECT_EQ(Histories(), 1);
    EXPECT_EQ(Losses(), 1U);
    const int64_t before = std::exchange(floor, cluster::HistoryFloorOf(ensemble_.Get(id_path_)->data));
    EXPECT_GT(floor, std::max(before, lost)) << "although the clock is before 2025";
  }
}

TEST_F(RollbackGuardTest, K15ARunningBrokerWritesNothingAndRestarts) {
  ensemble_.Restore(snapshot_);
  disks_.Run(absl::Milliseconds(1));
  Change(1, "/stale");
  disks_.Run(absl::Seconds(1));
  EXPECT_TRUE(brokers_.at(1).restarts);
  EXPECT_EQ(ensemble_.tree().zxid(), snapshot_.zxid());
}

TEST_F(RollbackGuardTest, K15ABrokerThatLostNothingRestartsWhenAnotherBeginsAHistory) {
  const sim::MemoryTree later = ensemble_.tree();
  Change(1);
  disks_.Run(absl::Seconds(1));
  brokers_.erase(1);
  ensemble_.Restore(later);
  Guarded& other = brokers_.at(2);
  other.client->Follow(&other.image, [&other](const cluster::ImageDelta& delta) { other.guard->OnImage(delta); });
  disks_.Run(absl::Seconds(1));
  EXPECT_FALSE(other.restarts);
  StartAndSettle(1);
  EXPECT_TRUE(other.restarts);
  StartAndSettle(2);
  EXPECT_EQ(Histories(), 1);
}

TEST_F(RollbackGuardTest, K15AZxidThatFellIsEvidenceAcrossTheRestart) {
  RollbackGuard& guard = *brokers_.at(1).guard;
  RollbackGuard::Check earlier = guard.NewCheck();
  const int64_t zxid = ensemble_.tree().zxid();
  const cluster::Store::Values values = std::vector{ensemble_.Get(guard.paths()[0]), ensemble_.Get(guard.paths()[1])};
  Change(1);
  disks_.Run(absl::Milliseconds(10));
  EXPECT_TRUE(earlier(values, zxid)) << "a read that began before a write need not show it";
  EXPECT_FALSE(guard.NewCheck()(values, zxid));
  ASSERT_TRUE(disks_.RunUntil([this] { return brokers_.at(1).restarts; }));
  StartAndSettle(1);
  EXPECT_EQ(Histories(), 1);
}

TEST_F(RollbackGuardTest, K15ProducerIdsAreUsedOnlyWhenTheirLossWouldBeNoticed) {
  const sim::MemoryTree before = ensemble_.tree();
  bool taken = false;
  brokers_.at(1).guard->Commit(
      {cluster::Write::Put(std::string(cluster::kProducerIdBlockPath), "")},
      [&taken](const cluster::WriteOutcome& outcome) { taken = outcome.versions.size() == 1; });
  ASSERT_TRUE(disks_.RunUntil([&taken] { return taken; }));
  ensemble_.Restore(before);
  StartAndSettle(1);
  EXPECT_EQ(Histories(), 1);
}

TEST_F(RollbackGuardTest, K15ARestoreAnImportAndAnOutdatedDiskAreNoRollbacks) {
  sim::MemoryTree restored = snapshot_;
  restored.Jump(int64_t{1} << 48, 0);
  ensemble_.Restore(restored);
  disks_.Run(absl::Seconds(1));
  EXPECT_FALSE(brokers_.at(1).restarts);
  StartAndSettle(2);
  EXPECT_EQ(Losses(), 0U);

  brokers_.clear();
  ensemble_.Restore({});
  Put(&ensemble_, id_path_, cluster::EncodeClusterId("cluster"));  // with a lower zxid
  StartAndSettle(1);
  EXPECT_EQ(Losses(), 0U);

  Put(&ensemble_, cluster::MarkPath(BrokerId(1)), "");  // a mark that the disk lacks
  StartAndSettle(1);
  EXPECT_EQ(Losses(), 0U);
}

TEST_F(RollbackGuardTest, K15AnIdleBrokerWritesNoMarks) {
  const int64_t zxid = ensemble_.tree().zxid();
  disks_.Run(absl::Seconds(10));
  EXPECT_EQ(ensemble_.tree().zxid(), zxid);
}

TEST(RollbackMark, IsAnEmptyJournalEntryForOlderReleases) {
  const cluster::RollbackMark mark{7, {3, 4, 5}, 6};
  const std::string text = cluster::EncodeRollbackMark(mark);
  EXPECT_EQ(cluster::DecodeRollbackMark(text), mark);
  EXPECT_EQ(cluster::DecodeJournalEntry(text).value(), cluster::JournalEntry());
  EXPECT_EQ(cluster::DecodeRollbackMark(cluster::EncodeJournalEntry({})), std::nullopt);
}

}  // namespace
}  // namespace synod::broker::replication
