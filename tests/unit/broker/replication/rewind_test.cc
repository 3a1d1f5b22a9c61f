// C3: after a permit of `synod link rewind`, every replica is cut where that is right, and emptied where it is not.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/cluster/links/link_rewind.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/replication/replica_rewind.h"
#include "tests/support/replica_cluster.h"
#include "tests/unit/broker/log/transaction_harness.h"

namespace synod::broker::replication {
namespace {

using RewindAction = cluster::RewindPlan::Action;

// Three replicas of a compacted topic with the keys k0 to k5.
struct RewoundCluster : ReplicaCluster {
  static BrokerOptions Options() {
    BrokerOptions options;
    options.topic_defaults = {{"cleanup.policy", "compact"},
                              {"segment.bytes", "2500"},
                              {"min.cleanable.dirty.ratio", "0"},
                              {"min.insync.replicas", "1"}};
    options.cleaner_backoff = absl::Milliseconds(200);
    options.retention_check_interval = absl::Milliseconds(500);
    options.replica_lag_time_max = absl::Seconds(3);
    return options;
  }
  RewoundCluster() : ReplicaCluster(1, 3, Options()) {
    UseRealElections();
    CreateTopic("t", {1, 2, 3});
    AwaitInSync(3);
    Run(absl::Milliseconds(50));
    for (int i = 0; i < 6; ++i) Put("k" + std::to_string(i));
  }
  void Put(const std::string& key) {
    const auto sent = SendKeyed(key, std::string(1000, 'x'));
    EXPECT_TRUE(RunUntil([&] { return sent->answered; }) && sent->acknowledged());
  }
  void AwaitInSync(size_t count) {
    EXPECT_TRUE(RunUntil([&] { return State() && State()->leader != kNoBroker && State()->isr.size() == count; }));
  }
  Partition* Leader() { return Replica(State()->leader.value()); }
  // Overwrites k0 until broker `id` has removed its first value.
  void CompactBeyondTheCut(int32_t id) {
    for (int i = 0; i < 6; ++i) Put("k0");
    EXPECT_TRUE(RunUntil([&] { return !Log(id).contains(0); }));
  }
  // As the command and the controller do.
  void Permit(RewindAction action) {
    const log::PartitionLog& log = *Leader()->log();
    cluster::LinkedTopic topic{.link = "west", .name = "t"};
    const cluster::RewindPlan plan{.action = action, .cut = 6, .end = {log.last_epoch(), log.end_offset()}};
    cluster::PartitionState state = *State();
    ASSERT_TRUE(cluster::PermitRewind({{0, plan}}, state.leader_epoch, &topic).ok());
    cluster::Write permit =
        cluster::Write::Create(cluster::LinkedTopicPath(log.topic_id()), cluster::EncodeLinkedTopic(topic));
    permit.make_parents = true;
    ensemble.Commit({permit});
    state.leader_epoch = topic.epoch_floor;
    ensemble.Commit({cluster::Write::Set(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state),
                                         state.version)});
  }
  // As the link does. The old records have epoch 0; after a cut, the source's have a later one.
  void CopyAgain(int64_t end, int epoch = 0) {
    const auto rewound = [&] {
      return State()->leader != kNoBroker && Leader() != nullptr && Leader()->linked() &&
             Leader()->epoch().value() >= cluster::kLinkEpochGap;
    };
    ASSERT_TRUE(RunUntil(rewound));
    for (int64_t offset = Leader()->log()->end_offset(); offset < end; ++offset) {
      const std::string batch = BatchBuilder().Add("n" + std::to_string(offset), "new", log::kNow).Build();
      ASSERT_TRUE(Leader()->AppendCopied(log::Stamped(batch, offset, epoch)).ok());
    }
  }
  void ExpectNewRecordsFrom(int64_t first, int64_t end) {
    Run(absl::Seconds(10));
    EXPECT_EQ(State()->isr.size(), 3U);
    for (int32_t id = 1; id <= 3; ++id) {
      const std::map<int64_t, std::string> records = Log(id);
      EXPECT_EQ(std::ssize(records), end) << "broker " << id;
      for (const auto& [offset, value] : records)
        EXPECT_EQ(value == "new", offset >= first) << "broker " << id << ", offset " << offset;
      EXPECT_FALSE(at(id).replicas->directories().Find("/data")->quarantine()->truncated().empty()) << id;
    }
  }
};

TEST(RewindTest, ACompactedLogIsOnlyCutIfCompactionHasNotPassedTheCut) {
  RewoundCluster brokers;
  brokers.Put("k0");
  brokers.Run(absl::Seconds(3));
  ASSERT_GT(brokers.Leader()->log()->compacted_offset(), 0);
  brokers.Permit(RewindAction::kCut);
  brokers.CopyAgain(8, /*epoch=*/1);
  brokers.ExpectNewRecordsFrom(6, 8);
}

TEST(RewindTest, AFollowerThatAloneHasCompactedBeyondTheCutIsCopiedAgain) {
  RewoundCluster brokers;
  for (const int32_t id : {1, 2}) brokers.Replica(id)->HoldCompaction(true);
  brokers.CompactBeyondTheCut(3);
  brokers.Crash(3);
  brokers.AwaitInSync(2);
  brokers.Permit(RewindAction::kCut);
  brokers.CopyAgain(8, /*epoch=*/1);
  brokers.Start(3);
  brokers.ExpectNewRecordsFrom(6, 8);
}

TEST(RewindTest, AReplicaThatFetchedCompactedRecordsCountsAsCompacted) {
  RewoundCluster brokers;
  brokers.Crash(3);
  brokers.AwaitInSync(2);
  for (int i = 0; i < 6; ++i) brokers.Put("k9");
  ASSERT_TRUE(brokers.RunUntil([&] { return !brokers.Log(1).contains(8); }));
  brokers.Start(3);
  ASSERT_TRUE(brokers.RunUntil([&] { return brokers.Replica(3) != nullptr; }));
  brokers.Replica(3)->HoldCompaction(true);
  brokers.AwaitInSync(3);
  EXPECT_TRUE(brokers.Replica(3)->log()->CompactionReaches(8).value());
}

TEST(RewindTest, AnOfflineReplicaDropsAnOldCopyWithTheSameOffsetsAndEpochs) {
  RewoundCluster brokers;
  brokers.Crash(3);
  brokers.AwaitInSync(2);
  brokers.Permit(RewindAction::kCopyAgain);
  brokers.CopyAgain(6);
  brokers.Start(3);
  brokers.ExpectNewRecordsFrom(0, 6);
}

TEST(RewindTest, ANewCopySurvivesAPowerFailureAtAnyStep) {
  for (const RewindAction action : {RewindAction::kCut, RewindAction::kCopyAgain}) {
    for (const int32_t victim : {1, 2}) {
      for (int steps = 0, done = 0; done < 3; steps += 5) {
        SCOPED_TRACE(absl::StrCat("action ", static_cast<int>(action), ", broker ", victim, ", step ", steps));
        RewoundCluster brokers;
        brokers.CompactBeyondTheCut(1);
        ASSERT_TRUE(brokers.RunUntil([&] { return !brokers.Log(2).contains(0) && !brokers.Log(3).contains(0); }));
        brokers.Permit(action);
        for (int i = 0; i < steps; ++i) brokers.loop.RunOne();
        done += brokers.Replica(victim)->log()->end_offset() == 0 ? 1 : 0;
        brokers.Crash(victim);
        brokers.Run(absl::Milliseconds(100));
        brokers.Start(victim);
        brokers.Run(absl::Seconds(5));
        brokers.CopyAgain(12);
        brokers.ExpectNewRecordsFrom(0, 12);
        if (HasFailure()) return;
      }
    }
  }
}

// A failover may withdraw the permit while the records are being set aside.
TEST(RewindTest, ALeaderDoesNotClaimARestartWhileItHasItsOldRecords) {
  RewoundCluster brokers;
  brokers.CompactBeyondTheCut(1);
  brokers.Permit(RewindAction::kCut);
  const log::PartitionLog& log = *brokers.Replica(1)->log();
  ASSERT_TRUE(brokers.RunUntil([&] { return log.rewind_state().restarted_in != 0; }));
  EXPECT_EQ(log.end_offset(), 0);
}

TEST(RewindTest, AFirstCopyThatWasNeverCommittedGivesWayToACompactedOne) {
  RewoundCluster brokers;
  brokers.Permit(RewindAction::kCopyAgain);
  brokers.CopyAgain(0);
  brokers.Run(2 * brokers.options.high_watermark_checkpoint_interval);
  brokers.CopyAgain(3);
  brokers.Crash(1, sim::CrashKind::kKeepAll);
  brokers.AwaitInSync(2);
  brokers.Run(absl::Seconds(1));
  ASSERT_EQ(brokers.Leader()->log()->end_offset(), 0);

  // The source has removed the offsets 0 and 1 meanwhile.
  std::string batches;
  for (const int64_t offset : {2, 3})
    batches += log::Stamped(BatchBuilder().Add("k" + std::to_string(offset), "new", log::kNow).Build(), offset, 0);
  ASSERT_TRUE(brokers.Leader()->rewind().NoteCompaction(batches, /*their_compacted=*/4, /*their_end=*/4));
  ASSERT_TRUE(brokers.Leader()->AppendCopied(batches).ok());
  brokers.Start(1);
  brokers.AwaitInSync(3);
  EXPECT_EQ(brokers.Log(1), brokers.Log(2));
}

TEST(RewindTest, AHighWatermarkFromBeforeARewindShowsNoLoss) {
  RewoundCluster brokers;
  brokers.Run(2 * brokers.options.high_watermark_checkpoint_interval);
  const std::string path = "/data/high-watermarks", marks = brokers.disk(1).Contents(path);
  brokers.Permit(RewindAction::kCopyAgain);
  brokers.CopyAgain(2);
  brokers.Run(absl::Seconds(1));
  brokers.Crash(3);  // for a later leader epoch
  brokers.AwaitInSync(2);
  brokers.Run(absl::Seconds(1));
  brokers.Crash(1, sim::CrashKind::kKeepAll);
  brokers.disk(1).Put(path, marks);
  brokers.ensemble.Commit({cluster::Write::Delete(cluster::LinkedTopicPath(brokers.Replica(2)->topic_id()))});
  brokers.Start(1);
  brokers.Run(absl::Seconds(20));
  EXPECT_TRUE(Contains(brokers.State()->isr, BrokerId(1)));
  EXPECT_EQ(brokers.at(2).image.losses().unacknowledged(), 0U);
}

TEST(RewindTest, ALostRewindStateOfOneReplicaEmptiesNoOther) {
  constexpr char kFile[] = "/data/t-0/rewind-state";
  for (const std::string_view fault : {"corrupt", "empty", "missing"}) {
    SCOPED_TRACE(fault);
    RewoundCluster brokers;
    brokers.Permit(RewindAction::kCopyAgain);
    brokers.CopyAgain(6);
    brokers.ExpectNewRecordsFrom(0, 6);
    brokers.ensemble.Commit({cluster::Write::Delete(cluster::LinkedTopicPath(brokers.Leader()->topic_id()))});
    brokers.SetControllerAway(true);
    for (int32_t id = 1; id <= 3; ++id) brokers.Crash(id, sim::CrashKind::kKeepAll);
    if (fault == "corrupt") brokers.disk(1).FlipBit(kFile, 12, 0);
    if (fault == "empty") brokers.disk(1).Put(kFile, "");
    if (fault == "missing") {
      ASSERT_TRUE(brokers.disk(1).Remove(kFile).ok());
    }
    for (int32_t id = 1; id <= 3; ++id) brokers.Start(id);
    brokers.Run(absl::Seconds(1));
    brokers.SetControllerAway(false);
    const auto one_is_emptied = [&] { return brokers.Log(2).size() < 6 || brokers.Log(3).size() < 6; };
    EXPECT_FALSE(brokers.RunUntil(one_is_emptied, absl::Seconds(10)));
    brokers.ExpectNewRecordsFrom(0, 6);
  }
}

TEST(RewindTest, CompactionReachesACutThatLeavesItsTransactionOpen) {
  log::TransactionHarness harness;
  harness.settings.compact = true;
  harness.settings.segment_bytes = 500;
  harness.settings.min_cleanable_dirty_ratio = 0;
  harness.Open();
  harness.Plain("k");
  harness.Send(1, "k");
  harness.Plain("filler", 20);
  harness.Commit(1);
  harness.Replicate();
  EXPECT_FALSE(harness.log->CompactionReaches(22).value());
  ASSERT_TRUE(harness.TryCompact(23).ok());
  harness.Restart(/*clean=*/false);
  ASSERT_FALSE(harness.Holds(0));
  ASSERT_LE(harness.log->compacted_offset(), 22);
  EXPECT_TRUE(harness.log->CompactionReaches(22).value());
  EXPECT_FALSE(harness.log->CompactionReaches(23).value());
}

TEST(RewindTest, CompactionReachesACutThatUndoesTheAbortOfRemovedBatches) {
  log::TransactionHarness leader;
  leader.settings.compact = true;
  leader.settings.segment_bytes = 500;
  leader.settings.min_cleanable_dirty_ratio = 0;
  leader.Open();
  leader.Plain("k");
  leader.Send(1, "k");
  leader.Plain("filler", 20);
  leader.Abort(1);
  leader.Replicate();
  ASSERT_TRUE(leader.TryCompact(23).ok());
  leader.Send(1, "k");
  leader.Abort(1);
  ASSERT_FALSE(leader.Holds(1));
  ASSERT_LE(leader.log->compacted_offset(), 22);
  log::TransactionHarness follower;
  follower.Open();
  ASSERT_TRUE(follower.log->SetRewindState(leader.log->rewind_state()).ok());
  ASSERT_TRUE(follower.log->AppendAsFollower(leader.Read(0), log::kNow).ok());
  for (log::PartitionLog* const log : {leader.log.get(), follower.log.get()}) {
    EXPECT_TRUE(log->CompactionReaches(22).value());
    EXPECT_FALSE(log->CompactionReaches(23).value());
  }
}

TEST(RewindTest, ALongOutageAloneDoesNotMakeAPartitionStale) {
  cluster::ComparedLogs logs{.end = {LeaderEpoch(1), 12},
                             .source_start = 0,
                             .epochs_agree_to = 10,
                             .share_a_batch = true,
                             .tombstones_from = 10,
                             .behind_ms = 501,
                             .tombstone_ms = 1000};
  EXPECT_EQ(cluster::PlanRewind(logs).action, RewindAction::kCut);
  logs.tombstones_from = 11;
  EXPECT_EQ(cluster::PlanRewind(logs).action, RewindAction::kCopyAgain);
  logs.behind_ms = 500;
  EXPECT_EQ(cluster::PlanRewind(logs).action, RewindAction::kCut);
  logs.epochs_may_repeat = true;
  EXPECT_EQ(cluster::PlanRewind(logs).action, RewindAction::kCopyAgain);
  logs.share_a_batch = false;
  EXPECT_EQ(cluster::PlanRewind(logs).action, RewindAction::kCopyAgain);
  EXPECT_EQ(cluster::PlanRewind(logs).cut, -1);
}

}  // namespace
}  // namespace synod::broker::replication
