// A power cut while a replica moves to quarantine.
#include <gtest/gtest.h>

#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

// It gets a new topic id, which its entries in the write-ahead log do not have.
TEST(Quarantine, B29AReplicaThatIsSetAsideKeepsItsRecordsThroughAPowerCutAtEverySync) {
  uint64_t syncs = 0;
  for (bool cut = true; cut; ++syncs) {
    ReplicaCluster brokers(1, 1);
    brokers.on_fatal = [](const absl::Status&) {};
    brokers.CreateTopic("t", {1});
    brokers.Run(absl::Milliseconds(50));
    for (int i = 0; i < 3; ++i) {
      const auto sent = brokers.Send("x");
      ASSERT_TRUE(brokers.RunUntil([&] { return sent->acknowledged(); }));
    }
    brokers.disk(1).StopAfterSyncs(syncs);
    brokers.Replica(1)->directory()->quarantine()->SetAside({"t", 0}).IgnoreError();
    cut = brokers.disk(1).stopped();
    brokers.Crash(1);
    brokers.Start(1);
    brokers.Run(absl::Seconds(2));
    int64_t records = brokers.Replica(1) == nullptr ? 0 : std::ssize(brokers.Log(1));
    for (const auto& [key, log] : brokers.at(1).replicas->quarantined()) records += log.end_offset;
    EXPECT_EQ(records, 3) << syncs;
  }
  EXPECT_GT(syncs, 2u);
}

}  // namespace
}  // namespace synod::broker::replication
