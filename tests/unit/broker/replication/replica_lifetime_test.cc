// When a broker erases a replica, when it keeps one in quarantine (B9), and what follows from losing one (B10).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/log_files.h"
#include "broker/log/recovery.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/replication/quarantine/quarantine.h"
#include "tests/support/replica_cluster.h"
#include "tests/support/tombstone.h"

namespace synod::broker::replication {
namespace {

class ReplicaLifetimeTest : public ::testing::Test {
 protected:
  using Records = std::map<int64_t, std::string>;
  static constexpr char kRecord[] = "the only record";

  static BrokerOptions QuickRetention() {
    BrokerOptions options;
    options.topic_defaults = {{"retention.ms", "600000"}, {"segment.ms", "1000"}};
    options.retention_check_interval = absl::Minutes(1);
    options.replica_fetch_wait_max = absl::Seconds(20);
    options.replica_lag_time_max = absl::Minutes(1);
    return options;
  }
  void MakeEmptyTopic(const std::vector<int32_t>& replicas = {1, 2, 3}) {
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", replicas);
    cluster_.Run(absl::Milliseconds(50));
    id_ = cluster::DecodeTopic(cluster_.ensemble.Get(topic_path_)->data)->id;
  }
  void MakeTopic(const std::vector<int32_t>& replicas = {1, 2, 3}) {
    MakeEmptyTopic(replicas);
    const auto sent = cluster_.Send(kRecord);
    ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  }
  void Put(const std::string& path, const std::string& data) {
    cluster::Write write = cluster::Write::Put(path, data);
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  // Returns the writes that undo it.
  std::vector<cluster::Write> RemoveZnodes() {
    std::vector<cluster::Write> undo;
    for (const std::string& path : {topic_path_, cluster::PartitionStatePath({"t", 0})}) {
      undo.push_back(cluster::Write::Put(path, cluster_.ensemble.Get(path)->data));
      undo.back().make_parents = true;
    }
    cluster_.ensemble.Commit({cluster::Write::DeleteTree(topic_path_)});
    Settle();
    return undo;
  }
  void Settle() { cluster_.Run(absl::Seconds(1)); }
  void Stop(int32_t id) { cluster_.Crash(id, sim::CrashKind::kKeepAll); }
  void Restart(int32_t id) {
    Stop(id);
    cluster_.Start(id);
    Settle();
  }
  // Stops all brokers at once, so that the in-sync set stays as it is.
  void StopAll() {
    cluster_.SetControllerAway(true);
    for (const int32_t id : {1, 2, 3}) Stop(id);
    Settle();
    cluster_.SetControllerAway(false);
  }
  void Remove(int32_t id, const std::string& path) { ASSERT_TRUE(log::RemoveTree(&cluster_.disk(id), path).ok()); }
  bool OnDisk(int32_t id, const std::string& below = "/data/") {
    for (const std::string& file : cluster_.disk(id).Files(below)) {
      if (cluster_.disk(id).Contents(file).find(kRecord) != std::string::npos) return true;
    }
    return false;
  }
  bool InQuarantine(int32_t id) { return OnDisk(id, "/data/quarantine/" + id_.ToString() + "/t-0/"); }
  bool Reported(int32_t id) {
    return cluster_.ensemble.Get(cluster::QuarantineReportPath(BrokerId(id), id_)).has_value();
  }
  // Broker 1 leaves the in-sync set, and then all brokers restart, 2 and 3 without their directories.
  void LeaveRecordsOnlyOutOfSync() {
    Stop(1);
    ASSERT_TRUE(cluster_.RunUntil([&] { return !Contains(cluster_.State()->isr, BrokerId(1)); }));
    StopAll();
    for (const int32_t id : {2, 3}) {
      if (cluster_.disk(id).IsDirectory("/data/t-0")) Remove(id, "/data/t-0");
    }
    for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
    Settle();
  }
  void ExpectWhole() {
    ASSERT_TRUE(
        cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 3 && cluster_.State()->leader != kNoBroker; }));
    Settle();
    for (const int32_t id : {1, 2, 3}) EXPECT_EQ(cluster_.Log(id), (Records{{0, kRecord}})) << id;
  }

  ReplicaCluster cluster_{1, 3, QuickRetention()};
  const std::string topic_path_ = cluster::TopicPath("t");
  TopicId id_;
};

TEST_F(ReplicaLifetimeTest, B9TombstoneErasesOnRunningAndOnStoppedBrokers) {
  MakeTopic();
  Stop(3);
  cluster_.DeleteTopic("t");
  cluster_.Start(3);
  Settle();
  for (const int32_t id : {1, 2, 3}) EXPECT_FALSE(OnDisk(id)) << id;
}

TEST_F(ReplicaLifetimeTest, B9TopicWithoutTombstoneIsQuarantinedReportedAndReturns) {
  MakeTopic();
  cluster_.SetControllerAway(true);
  Stop(3);
  const std::vector<cluster::Write> undo = RemoveZnodes();
  cluster_.Start(3);
  Restart(2);
  for (const int32_t id : {1, 2, 3}) {
    EXPECT_TRUE(InQuarantine(id)) << id;
    EXPECT_EQ(cluster_.at(id).replicas->quarantined().size(), 1u);
    const cluster::QuarantineReport& report = cluster_.at(1).image.quarantine_reports().at({BrokerId(id), id_});
    EXPECT_EQ(report.topic, "t");
    EXPECT_EQ(report.log_dir_id, "disk" + std::to_string(id));
    EXPECT_EQ(report.partitions.at(0).end_offset, 1);
    EXPECT_EQ(report.partitions.at(0).last_epoch, LeaderEpoch(0));
  }
  cluster_.ensemble.Commit(undo);
  cluster_.SetControllerAway(false);
  ExpectWhole();
  for (const int32_t id : {1, 2, 3}) EXPECT_FALSE(InQuarantine(id) || Reported(id)) << id;
}

TEST_F(ReplicaLifetimeTest, B10AnEmptyLeaderSyncsItsDirectoryBeforeItStandsAlone) {
  MakeEmptyTopic({1, 2});
  Stop(2);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.at(1).image.partition({"t", 0})->state->isr.size() == 1; }));
  cluster_.Crash(1, sim::CrashKind::kLoseAll);
  EXPECT_EQ(*log::StoredTopic(&cluster_.disk(1), "/data/t-0"), id_);
}

TEST_F(ReplicaLifetimeTest, ALeaderWithUnconfirmedFollowersCommitsAfterItsFirstSyncAndWaitsForNoTimer) {
  MakeTopic();
  Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
  cluster_.SetControllerAway(true);
  cluster::PartitionState state = *cluster_.State();
  std::vector<cluster::Write> undo = RemoveZnodes();
  for (const int32_t id : {2, 3}) state.registrations.at(BrokerId(id)).czxid = 0;
  undo.back().data = cluster::EncodePartitionState(state);
  cluster_.ensemble.Commit(undo);
  Settle();
  EXPECT_EQ(cluster_.Replica(1)->high_watermark(), 1);
}

TEST_F(ReplicaLifetimeTest, B29AQuarantinedReplicaTakesItsRecordsFromTheWriteAheadLog) {
  MakeTopic();
  const auto sent = cluster_.Send("second");
  Settle();
  ASSERT_TRUE(sent->acknowledged());
  RemoveZnodes();
  ASSERT_TRUE(InQuarantine(1));
  cluster_.Crash(1, sim::CrashKind::kLoseAll);
  cluster_.Start(1);
  Settle();
  EXPECT_EQ(cluster_.at(1).replicas->quarantined().at({id_, {"t", 0}}).end_offset, 2);
}

TEST_F(ReplicaLifetimeTest, B9EmptyReplicaThatWasQuarantinedBeforeItsFirstSyncIsForgotten) {
  MakeEmptyTopic();
  RemoveZnodes();
  ASSERT_TRUE(Reported(1));
  Stop(1);
  const std::string folder = "/data/quarantine/" + id_.ToString();
  // What a power cut can leave of it.
  Remove(1, folder + "/t-0");
  ASSERT_TRUE(cluster_.disk(1).CreateDirectories(folder + "/t-0").ok());
  ASSERT_TRUE(log::WriteFile(&cluster_.disk(1), folder + "/t-0/partition.metadata", "").ok());
  cluster_.Start(1);
  Settle();
  EXPECT_TRUE(cluster_.at(1).replicas->quarantined().empty());
  EXPECT_FALSE(Reported(1));
  EXPECT_FALSE(cluster_.disk(1).IsDirectory(folder));
}

TEST_F(ReplicaLifetimeTest, K12RecordsThatWereQuarantinedBeforeTheirFirstSyncStayReadableAfterAPowerCut) {
  MakeTopic();
  Stop(1);
  // The kernel has written the records, but not yet the file that names their topic.
  sim::SimDisk& disk = cluster_.disk(1);
  for (const std::string& file : disk.Files("/data/t-0/")) {
    if (!file.ends_with(".log")) Remove(1, file);
  }
  ASSERT_TRUE(disk.SyncDirectory("/data/t-0").ok());
  ASSERT_TRUE(log::WriteFile(&disk, "/data/t-0/partition.metadata", log::EncodeMetadata(id_)).ok());
  RemoveZnodes();
  cluster_.Start(1);
  Settle();
  ASSERT_TRUE(InQuarantine(1));
  cluster_.Crash(1, sim::CrashKind::kLoseAll);
  cluster_.Start(1);
  Settle();
  EXPECT_EQ(cluster_.at(1).replicas->quarantined().at({id_, {"t", 0}}).end_offset, 1);
}

TEST_F(ReplicaLifetimeTest, B9QuarantinedRecordsThatNameNoTopicAreKeptAndReportedAsUnreadable) {
  MakeTopic();
  RemoveZnodes();
  Stop(1);
  for (const std::string& file : cluster_.disk(1).Files("/data/quarantine/")) {
    if (!file.ends_with(".log")) Remove(1, file);
  }
  cluster_.Start(1);
  Settle();
  EXPECT_TRUE(InQuarantine(1));
  EXPECT_EQ(cluster_.at(1).replicas->quarantined().at({id_, {"t", 0}}).end_offset, -1);
}

TEST_F(ReplicaLifetimeTest, B9LaterTombstoneErasesFromQuarantine) {
  MakeTopic();
  RemoveZnodes();
  Stop(3);
  cluster_.ensemble.Commit({sim::PutTombstone(id_)});
  cluster_.Start(3);
  Settle();
  for (const int32_t id : {1, 2, 3}) EXPECT_FALSE(OnDisk(id) || Reported(id)) << id;
}

TEST_F(ReplicaLifetimeTest, B9ReportThatSomebodyRemovesIsWrittenAgain) {
  MakeTopic();
  RemoveZnodes();
  cluster_.ensemble.Commit({cluster::Write::DeleteTree("/synod/quarantine")});
  Settle();
  EXPECT_TRUE(Reported(1));
}

// K9: this is also what a broker sees when a restore brings back an older topic of the same name.
TEST_F(ReplicaLifetimeTest, B9AnotherTopicOfTheSameNameErasesNothing) {
  MakeTopic();
  Stop(3);
  RemoveZnodes();
  cluster_.CreateTopic("t", {1, 2, 3});
  cluster_.Start(3);
  Settle();
  for (const int32_t id : {1, 2, 3}) {
    EXPECT_TRUE(InQuarantine(id)) << id;
    ASSERT_NE(cluster_.Replica(id), nullptr);
    EXPECT_TRUE(cluster_.Log(id).empty());
  }
}

TEST_F(ReplicaLifetimeTest, B9StateWithoutThisBrokerErasesUnlessTheDirectoryHadNoOwner) {
  MakeTopic();
  Stop(3);
  ASSERT_TRUE(QuarantineAllReplicas(&cluster_.disk(3), "/data").ok());
  cluster::TopicInfo topic = *cluster::DecodeTopic(cluster_.ensemble.Get(topic_path_)->data);
  topic.partitions[0].replicas = {BrokerId(1)};
  Put(topic_path_, cluster::EncodeTopic(topic));
  Settle();
  cluster_.Start(3);
  Settle();
  EXPECT_TRUE(OnDisk(1));
  EXPECT_FALSE(OnDisk(2));
  EXPECT_TRUE(InQuarantine(3));
}

TEST_F(ReplicaLifetimeTest, B9NothingMovesWhileTheClusterIdIsMissing) {
  Put("/cluster/id", cluster::EncodeClusterId("ours"));
  MakeTopic();
  cluster_.ensemble.Commit({cluster::Write::DeleteTree("/cluster")});
  RemoveZnodes();
  EXPECT_TRUE(OnDisk(1, "/data/t-0/"));
  EXPECT_FALSE(Reported(1));
  Put("/cluster/id", cluster::EncodeClusterId("ours"));
  Settle();
  EXPECT_TRUE(InQuarantine(1) && Reported(1));
}

TEST_F(ReplicaLifetimeTest, B9DefaultRetentionDoesNotApplyWhileTheSettingsZnodeIsMissing) {
  MakeTopic({1});
  cluster_.ensemble.Commit({cluster::Write::DeleteTree(cluster::TopicConfigPath("t"))});
  cluster_.Run(absl::Minutes(15));
  EXPECT_TRUE(OnDisk(1));
  Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({}));
  cluster_.Run(absl::Minutes(3));
  EXPECT_FALSE(OnDisk(1));
}

TEST_F(ReplicaLifetimeTest, B9DefaultCompactionDoesNotApplyWhileTheSettingsZnodeIsMissing) {
  cluster_.options.topic_defaults = {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "1000"}};
  Restart(1);
  MakeTopic({1});
  cluster_.ensemble.Commit({cluster::Write::DeleteTree(cluster::TopicConfigPath("t"))});
  cluster_.Send("a later record with the same key");
  cluster_.Run(absl::Minutes(3));
  EXPECT_TRUE(OnDisk(1));
  Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({}));
  cluster_.Run(absl::Minutes(3));
  EXPECT_FALSE(OnDisk(1));
}

TEST_F(ReplicaLifetimeTest, B9NoReplicaFollowsAStateThatIsOlderThanItsLog) {
  MakeEmptyTopic();
  Stop(1);
  Settle();
  const auto sent = cluster_.Send(kRecord);
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  StopAll();
  cluster_.SetControllerAway(true);
  cluster_.ensemble.Commit({cluster::Write::DeleteTree(cluster::PartitionStatePath({"t", 0}))});
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  Settle();
  cluster_.SetControllerAway(false);
  Settle();
  ASSERT_EQ(cluster_.State()->leader, BrokerId(1));
  for (const int32_t id : {2, 3}) {
    EXPECT_TRUE(OnDisk(id)) << id;
    EXPECT_EQ(cluster_.Replica(id)->role(), Partition::Role::kNone) << id;
  }
}

// K11: the state after that election agrees with the journal, but counts broker 1 as in sync again.
TEST_F(ReplicaLifetimeTest, K11RevocationOutlastsAnElectionThatReachesTheJournalsEpoch) {
  MakeTopic({1, 2});
  const cluster::PartitionState old = *cluster_.State();
  Stop(1);
  Settle();
  const LeaderEpoch latest = cluster_.State()->leader_epoch;
  cluster_.at(2).store->refuse_one_in = 1;
  cluster_.SetControllerAway(true);
  Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(old));
  Settle();
  cluster_.SetControllerAway(false);
  Settle();
  ASSERT_EQ(cluster_.State()->leader_epoch, latest);
  EXPECT_EQ(cluster_.Replica(2)->role(), Partition::Role::kNone);
  cluster_.at(2).store->refuse_one_in = 0;
  Settle();
  EXPECT_EQ(cluster_.State()->history, cluster::kRevokedHistory);
}

TEST_F(ReplicaLifetimeTest, B12MoveToQuarantineIsRepeatedAfterAShortage) {
  MakeTopic();
  Stop(3);
  RemoveZnodes();
  cluster_.Start(3);
  cluster_.disk(3).SetMaxOpenFiles(0);
  Settle();
  ASSERT_FALSE(Reported(3));
  cluster_.disk(3).ClearFaults();
  cluster_.Run(absl::Seconds(2));
  EXPECT_TRUE(InQuarantine(3) && Reported(3));
}

TEST_F(ReplicaLifetimeTest, B12QuarantinedLogIsReadAgainAfterAShortage) {
  MakeTopic({1});
  cluster_.Run(absl::Minutes(13));  // a log that retention has emptied writes a checkpoint when it is opened
  RemoveZnodes();
  Stop(1);
  ASSERT_TRUE(log::ReplayWriteAheadLog(&cluster_.disk(1), "/data").ok());  // or the start would free space
  cluster_.disk(1).SetCapacity(cluster_.disk(1).used_bytes());
  cluster_.Start(1);
  Settle();
  const auto reported_end = [this] {
    return cluster_.at(2).image.quarantine_reports().at({BrokerId(1), id_}).partitions.at(0).end_offset;
  };
  ASSERT_EQ(reported_end(), -1);
  cluster_.disk(1).SetCapacity(sim::SimDisk::kUnlimited);
  cluster_.Run(absl::Seconds(2));
  EXPECT_EQ(reported_end(), 1);
}

TEST_F(ReplicaLifetimeTest, B9SegmentsWhoseTopicIsUnknownAreQuarantined) {
  MakeTopic();
  cluster_.Run(absl::Seconds(6));  // the high watermark is on the disk
  Stop(1);
  Remove(1, "/data/t-0/partition.metadata");
  Remove(1, "/data/t-0/checkpoint");
  cluster_.Start(1);
  ExpectWhole();
  EXPECT_TRUE(OnDisk(1, "/data/quarantine/"));
}

TEST_F(ReplicaLifetimeTest, B10LeaderThatLostItsDirectoryDoesNotLead) {
  MakeTopic();
  StopAll();
  Remove(1, "/data/t-0");
  cluster_.Start(1);
  Settle();
  EXPECT_EQ(cluster_.State()->leader, kNoBroker);
  Restart(1);
  EXPECT_EQ(cluster_.State()->leader, kNoBroker) << "the empty directory proves nothing";
  cluster_.Start(2);
  cluster_.Start(3);
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10LossIsNotForgottenWhenTheBrokerCannotRecordIt) {
  MakeTopic();
  StopAll();
  Remove(1, "/data/t-0");
  cluster_.Start(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.ensemble.Get("/brokers/ids/1").has_value(); }));
  cluster_.at(1).store->refuse_one_in = 1;
  Settle();
  ASSERT_EQ(cluster_.State()->leader, BrokerId(1));
  EXPECT_EQ(cluster_.Replica(1), nullptr);
  Restart(1);
  cluster_.Start(2);
  cluster_.Start(3);
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10DirectoryThatLostItsSegmentsAndCheckpointIsLost) {
  MakeTopic();
  cluster_.Run(absl::Seconds(6));  // the high watermark is on the disk
  StopAll();
  for (const std::string& file : cluster_.disk(1).Files("/data/t-0/")) {
    if (!file.ends_with("partition.metadata")) Remove(1, file);
  }
  for (const int32_t id : {1, 2, 3}) {
    cluster_.Start(id);
    Settle();
  }
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10LastInSyncReplicaThatIsLostLeavesTheChoiceToAnUncleanElection) {
  MakeTopic();
  Stop(2);
  Stop(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 1; }));
  Stop(1);
  Remove(1, "/data/t-0");
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  Settle();
  EXPECT_EQ(cluster_.State()->leader, kNoBroker);
  EXPECT_TRUE(OnDisk(2) && OnDisk(3));
  cluster_.UseRealElections(/*unclean=*/true);
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10DirectoryThatWasNeverSyncedIsNotLost) {
  MakeEmptyTopic();
  Stop(2);
  Stop(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 1; }));
  cluster_.Crash(1, sim::CrashKind::kLoseAll);
  cluster_.Start(1);
  Settle();
  EXPECT_EQ(cluster_.State()->leader, BrokerId(1));
}

TEST_F(ReplicaLifetimeTest, B10PartitionOfWhichNoReplicaHasRecordsStartsAnew) {
  MakeEmptyTopic();
  Stop(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
  cluster_.Start(3);
  StopAll();
  for (const int32_t id : {1, 2}) Remove(id, "/data/t-0");
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  Settle();
  const auto sent = cluster_.Send(kRecord);
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10PartitionThatCommittedNothingGoesOnWithItsOnlyLog) {
  MakeEmptyTopic();
  for (const int32_t id : {2, 3}) cluster_.at(id).syncs.Hold();
  const auto sent = cluster_.Send(kRecord);
  Settle();
  ASSERT_FALSE(sent->acknowledged());
  LeaveRecordsOnlyOutOfSync();
  ExpectWhole();
}

TEST_F(ReplicaLifetimeTest, B10OnlyLogWithCommittedRecordsNeedsAnUncleanElection) {
  MakeTopic();
  cluster_.Run(absl::Seconds(6));  // the high watermark is on the disk
  LeaveRecordsOnlyOutOfSync();
  EXPECT_EQ(cluster_.State()->leader, kNoBroker);
  EXPECT_TRUE(OnDisk(1));
}

TEST_F(ReplicaLifetimeTest, B10OnlyLogDoesNotReplaceALeaderThatWasAloneInSync) {
  MakeTopic({1, 2});
  LeaveRecordsOnlyOutOfSync();
  ASSERT_EQ(cluster_.Replica(1)->high_watermark(), 0);
  EXPECT_EQ(cluster_.State()->leader, kNoBroker);
}

}  // namespace
}  // namespace synod::broker::replication
