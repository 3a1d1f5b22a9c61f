// What a broker does with the replicas of a deleted topic (B30).
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class KeptTopicCluster {
 public:
  static constexpr TopicId kNewId{{9, 9}};

  explicit KeptTopicCluster(bool hold_syncs = false) {
    brokers.CreateTopic("t", {1}, 6);
    brokers.Run(absl::Milliseconds(50));
    for (int i = 0; i < 9; ++i) {
      const auto sent = brokers.Send(std::to_string(i) + std::string(1000, 'x'));
      EXPECT_TRUE(brokers.RunUntil([&] { return sent->answered; }) && sent->acknowledged());
      written[sent->offset] = sent->value;
    }
    id = brokers.Replica(1)->topic_id();
    if (hold_syncs) brokers.at(1).syncs.Hold();
    Store(cluster::KeptTopic{1000, 6, 6}, {cluster::Write::DeleteTree(cluster::TopicPath("t"))});
    brokers.Run(absl::Seconds(2));
  }
  void Store(const std::optional<cluster::KeptTopic>& kept, std::vector<cluster::Write> writes = {}) {
    writes.push_back(cluster::Write::Put(cluster::TombstonePath(id), cluster::EncodeTombstone({"t", 0, kept})));
    writes.back().make_parents = true;
    brokers.ensemble.Commit(writes);
  }
  size_t Reported(const TopicId& topic) {
    const auto report = brokers.ensemble.Get(cluster::QuarantineReportPath(BrokerId(1), topic));
    return report.has_value() ? cluster::DecodeQuarantineReport(report->data)->partitions.size() : 0;
  }

  ReplicaCluster brokers{1, 1, {.topic_defaults = {{"segment.bytes", "4000"}}}};
  std::map<int64_t, std::string> written;
  TopicId id;
};

TEST(KeptReplicas, B30TheyOutlastAPowerCutAndANewTopicUntilTheTombstoneReleasesThem) {
  KeptTopicCluster kept;
  EXPECT_FALSE(kept.brokers.at(1).image.quarantined("t")) << "the name is free";
  kept.brokers.CreateTopic("t", {1});
  kept.brokers.Crash(1);
  kept.brokers.Start(1);
  kept.brokers.Run(absl::Seconds(5));
  EXPECT_TRUE(kept.brokers.Log(1).empty());
  EXPECT_EQ(kept.brokers.at(1).replicas->quarantined().at({kept.id, {"t", 0}}).end_offset, 9);
  kept.Store(std::nullopt);
  kept.brokers.Run(absl::Seconds(2));
  EXPECT_TRUE(kept.brokers.disk(1).Files("/data/quarantine/").empty());
  EXPECT_EQ(kept.Reported(kept.id), 0u);
}

TEST(KeptReplicas, B30TheyAreGivenUpBeforeTheDiskIsFull) {
  KeptTopicCluster kept;
  const uint64_t used = kept.brokers.disk(1).used_bytes();
  for (const auto& [percent, left] : {std::pair(80, 6u), std::pair(90, 0u)}) {
    kept.brokers.disk(1).SetCapacity(used * 100 / percent);
    kept.brokers.Run(absl::Seconds(3));
    EXPECT_EQ(kept.Reported(kept.id), left) << percent;
    EXPECT_FALSE(kept.brokers.at(1).replicas->directories().Find("/data")->log_files()->space()->full());
  }
}

// While the background syncs are held, the last records are durable only in the write-ahead log, under the old id.
void UndeleteWithAPowerCutAtEverySync(bool hold_syncs) {
  uint64_t syncs = 0;
  for (bool cut = true; cut; ++syncs) {
    SCOPED_TRACE(syncs);
    KeptTopicCluster kept(hold_syncs);
    ReplicaCluster& brokers = kept.brokers;
    brokers.on_fatal = [](const absl::Status&) {};
    brokers.checks_invariants = false;
    brokers.disk(1).StopAfterSyncs(syncs);
    kept.Store(cluster::KeptTopic{1000, 6, 6, {}, kept.kNewId, "u"});
    ASSERT_TRUE(brokers.RunUntil([&] { return brokers.disk(1).stopped() || kept.Reported(kept.kNewId) == 6; }));
    cut = brokers.disk(1).stopped();
    brokers.Crash(1, sim::CrashKind::kAny);
    brokers.Start(1);
    brokers.Run(absl::Seconds(2));
    ASSERT_EQ(kept.Reported(kept.kNewId), 6u);
    cluster::TopicInfo topic{.id = kept.kNewId};
    topic.partitions.emplace_back().replicas = {BrokerId(1)};
    brokers.ensemble.Commit({cluster::Write::Create(cluster::TopicPath("u"), cluster::EncodeTopic(topic))});
    brokers.Run(absl::Milliseconds(100));
    ASSERT_EQ(brokers.Log(1, "u"), kept.written);
  }
  EXPECT_GT(syncs, 20u);
}

TEST(KeptReplicas, B30TheyGetTheirNewIdAndNameThroughAPowerCutAtEverySync) { UndeleteWithAPowerCutAtEverySync(false); }

TEST(KeptReplicas, B29TheirLastRecordsAreSyncedBeforeTheirIdChanges) { UndeleteWithAPowerCutAtEverySync(true); }

}  // namespace
}  // namespace synod::broker::replication
