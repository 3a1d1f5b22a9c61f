// When retention and compaction run.
#include <gtest/gtest.h>

#include "broker/model/record_batch.h"
#include "broker/replication/retention_schedule.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

// How long it takes from the first replica's deletion to the last one's, when all records have expired.
absl::Duration TimeToExpire(absl::Duration interval, bool disk_full) {
  constexpr size_t kTopics = 20;
  BrokerOptions options;
  options.retention_check_interval = interval;
  ReplicaCluster cluster(1, 1, options);
  for (size_t i = 0; i < kTopics; ++i) cluster.CreateTopic(std::to_string(i), {1});
  cluster.Run(absl::Milliseconds(500));
  for (size_t i = 0; i < kTopics; ++i) cluster.Send("v", -1, -1, std::to_string(i));
  cluster.Run(absl::Milliseconds(500));
  std::vector<log::PartitionLog*> logs;
  for (size_t i = 0; i < kTopics; ++i) {
    TopicSettings settings = logs.emplace_back(cluster.Replica(1, std::to_string(i))->log())->settings();
    settings.retention_ms = 1;
    logs.back()->SetSettings(settings);
  }
  if (disk_full) cluster.disk(1).SetCapacity(cluster.disk(1).used_bytes());
  absl::Duration first = absl::InfiniteDuration();
  const auto all_expired = [&] {
    EXPECT_LE(std::erase_if(logs, [](const log::PartitionLog* log) { return log->start_offset() > 0; }),
              RetentionSchedule::kReplicasAtOnce);
    if (logs.size() < kTopics) first = std::min(first, cluster.loop.now());
    return logs.empty();
  };
  EXPECT_TRUE(cluster.RunUntil(all_expired, disk_full ? absl::Seconds(2) : 2 * interval));
  return cluster.loop.now() - first;
}

TEST(RetentionChecks, AreSpreadOverTheirInterval) {
  for (const absl::Duration interval : {absl::Milliseconds(100), absl::Seconds(30)}) {
    const absl::Duration taken = TimeToExpire(interval, /*disk_full=*/false);
    EXPECT_GT(taken, interval / 2);
    EXPECT_LT(taken, interval);
  }
}

TEST(RetentionChecks, DoNotWaitOnAFullDisk) {
  EXPECT_EQ(TimeToExpire(absl::Seconds(30), /*disk_full=*/true), absl::ZeroDuration());
}

TEST(CompactionSchedule, DoesNotWaitForTheRoutineCheckpointsOfOtherReplicas) {
  constexpr int kPartitions = 100;
  constexpr int kCompacted = 10;
  BrokerOptions options;
  options.cleaner_backoff = absl::Milliseconds(10);
  options.topic_defaults = {{"segment.bytes", "400"}};
  ReplicaCluster cluster(1, 1, options);
  cluster.checks_invariants = false;
  cluster.CreateTopic("t", {1}, kPartitions);
  cluster.Run(absl::Seconds(1));
  const auto append = [&](int index) {
    Partition* const partition = cluster.Replica(1, "t", index);
    EXPECT_TRUE(partition->log()
                    ->AppendAsLeader(BatchBuilder().Add("k", "v", cluster.clock.WallMillis()).Build(),
                                     partition->epoch(), cluster.clock.WallMillis())
                    .ok());
    partition->Retain();
  };
  for (int i = 0; i < 7 * kPartitions; ++i) append(i % kPartitions);
  cluster.Run(absl::Seconds(5));
  for (int i = kCompacted; i < kPartitions; ++i) append(i);
  for (int i = 0; i < kCompacted; ++i) {
    TopicSettings settings = cluster.Replica(1, "t", i)->log()->settings();
    settings.compact = true;
    cluster.Replica(1, "t", i)->log()->SetSettings(settings);
  }
  cluster.Run(absl::Milliseconds(150));
  ASSERT_TRUE(cluster.Replica(1, "t", kPartitions - 1)->log()->checkpoint_due());
  for (int i = 0; i < kCompacted; ++i) EXPECT_FALSE(cluster.Log(1, "t", i).contains(0)) << i;
}

}  // namespace
}  // namespace synod::broker::replication
