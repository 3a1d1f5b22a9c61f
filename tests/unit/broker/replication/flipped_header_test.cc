// One flipped bit in the header of a batch, on one of three replicas (B33).
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "tests/support/replica_cluster.h"
#include "tests/support/search_share.h"

namespace synod::broker::replication {
namespace {

// What has a second copy of the header.
enum class HeaderCopy : uint8_t { kNothing, kWriteAheadLog, kCheckpoint };

// The parameters are the copy, and whether all brokers crash.
class FlippedHeader : public ::testing::TestWithParam<std::tuple<HeaderCopy, bool>> {
 protected:
  static constexpr int kBatches = 5;
  static constexpr char kSegment[] = "/data/t-0/00000000000000000000.log";

  static bool AllInSync(const ReplicaCluster& cluster) {
    const auto state = cluster.State();
    return state.has_value() && state->leader != kNoBroker && state->isr.size() == 3;
  }
  static bool Write(ReplicaCluster* cluster, const std::string& value) {
    const auto sent = cluster->Send(value);
    return cluster->RunUntil([&] { return sent->answered; }) && sent->acknowledged();
  }
  // Reads all of it, as consumers and followers would. Empty: it is corrupt.
  static std::string Batches(Partition* replica) {
    log::PartitionLog& log = *replica->log();
    std::string bytes;
    for (int64_t next = 0; next < log.end_offset(); next = log.last_read_end()) {
      if (log.Read(next, INT64_MAX, 1 << 20, true, &bytes).value_or(0) == 0) return "";
    }
    return bytes;
  }

  static void FlipAndRecover(int batch, int bit) {
    const auto [copy, all_crash] = GetParam();
    ReplicaCluster cluster;
    cluster.checks_invariants = false;
    cluster.CreateTopic("t", {1, 2, 3});
    ASSERT_TRUE(cluster.RunUntil([&] { return AllInSync(cluster); }));
    cluster.Run(absl::Milliseconds(50));
    // A batch of this size is too large for the write-ahead log.
    const std::string value(copy == HeaderCopy::kWriteAheadLog ? 10 : 2100, 'x');
    for (int i = 0; i < kBatches; ++i) ASSERT_TRUE(Write(&cluster, value));
    if (copy == HeaderCopy::kCheckpoint) cluster.Run(absl::Milliseconds(1100));
    const std::string written = Batches(cluster.Replica(1));
    const LeaderEpoch epoch = cluster.Replica(1)->log()->last_epoch();

    cluster.SetControllerAway(true);
    const std::vector<int32_t> crashed = all_crash ? std::vector{3, 2, 1} : std::vector{3};
    for (const int32_t id : crashed) cluster.Crash(id, sim::CrashKind::kKeepAll);
    cluster.disk(3).FlipBit(kSegment, written.size() / kBatches * batch + bit / 8, bit % 8);
    for (const int32_t id : crashed) cluster.Start(id);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Replica(3) != nullptr; }));
    // What it reports for an election.
    const log::PartitionLog& log = *cluster.Replica(3)->log();
    ASSERT_LE(log.last_epoch(), epoch);
    ASSERT_LE(log.end_offset(), kBatches);
    // The first sync of a log does not use the write-ahead log.
    if (copy == HeaderCopy::kWriteAheadLog && batch > 0) {
      ASSERT_TRUE(Batches(cluster.Replica(3)) == written) << "the replay did not repair it";
    }

    cluster.SetControllerAway(false);
    bool equal = false;
    for (int step = 0; step < 400 && !equal; ++step) {
      cluster.Run(absl::Milliseconds(100));
      equal = Batches(cluster.Replica(3)) == written && AllInSync(cluster);
      cluster.Replica(3)->CheckInSync();  // as a fetch does that meets corruption
    }
    ASSERT_TRUE(equal);
    ASSERT_TRUE(Batches(cluster.Replica(1)) == written && Batches(cluster.Replica(2)) == written);
  }
};

TEST_P(FlippedHeader, B33LosesNothingAndLeavesTheReplicasEqual) {
  Random random(static_cast<uint64_t>(std::get<0>(GetParam())) * 2 + (std::get<1>(GetParam()) ? 1 : 0));
  for (const int batch : {0, 2, kBatches - 1}) {
    for (int bit = 0; bit < static_cast<int>(8 * kBatchHeaderBytes); ++bit) {
      if (random.Below(100) >= SearchShare(100u)) continue;
      ASSERT_NO_FATAL_FAILURE(FlipAndRecover(batch, bit)) << "batch " << batch << ", bit " << bit;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Copies, FlippedHeader,
                         ::testing::Combine(::testing::Values(HeaderCopy::kNothing, HeaderCopy::kWriteAheadLog,
                                                              HeaderCopy::kCheckpoint),
                                            ::testing::Bool()));

// Recovery would take such a batch for one with a flipped epoch, and truncate it.
TEST(UnjournaledEpoch, B33ASyncedBatchIsNotReportedBeforeTheJournalHasItsEpoch) {
  ReplicaCluster cluster;
  cluster.CreateTopic("t", {1, 2, 3});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.State().has_value() && cluster.State()->isr.size() == 3; }));
  cluster.Run(absl::Milliseconds(50));
  const auto first = cluster.Send("first");
  ASSERT_TRUE(cluster.RunUntil([&] { return first->acknowledged(); }));
  cluster.Run(absl::Milliseconds(50));

  cluster.at(3).syncs.Hold();
  cluster.Crash(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.State()->leader == BrokerId(2); }));
  cluster.Run(absl::Milliseconds(50));
  const auto second = cluster.Send("second");
  log::PartitionLog& log = *cluster.Replica(3)->log();
  ASSERT_TRUE(cluster.RunUntil([&] { return log.end_offset() == 2; }));
  // As a sync does that was queued before the append.
  const auto work = log.BeginSync();
  ASSERT_TRUE(work.ok() && log.FinishSync(*work).ok());
  ASSERT_EQ(log.synced_offset(), 2);
  EXPECT_EQ(cluster.Replica(3)->own_offset(), 1);
  cluster.Run(absl::Milliseconds(100));
  EXPECT_FALSE(second->answered);

  cluster.at(3).syncs.Release();
  EXPECT_TRUE(cluster.RunUntil([&] { return second->acknowledged(); }));
  EXPECT_EQ(cluster.Replica(3)->own_offset(), 2);
}

TEST(UnjournaledEpoch, B33OneStartRemovesEveryBatchThatTheNextWouldRemove) {
  ReplicaCluster cluster(1, 1);
  cluster.CreateTopic("t", {1});
  cluster.Run(absl::Seconds(1));
  const auto first = cluster.Send("first");
  ASSERT_TRUE(cluster.RunUntil([&] { return first->acknowledged(); }));
  cluster.SetControllerAway(true);
  for (const int32_t epoch : {1, 2})
    ASSERT_TRUE(
        cluster.Replica(1)->log()->AppendAsLeader(BatchBuilder().Add("k", "v", 1).Build(), LeaderEpoch(epoch), 1).ok());
  cluster.Crash(1, sim::CrashKind::kKeepAll);
  cluster.Start(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Replica(1) != nullptr; }));
  EXPECT_EQ(cluster.Replica(1)->log()->end_offset(), 1);
}

TEST(UnjournaledEpoch, B33ACorruptFirstBatchDoesNotCostTheRestOfItsEpoch) {
  ReplicaCluster cluster(1, 1);
  cluster.CreateTopic("t", {1});
  cluster.Run(absl::Seconds(1));
  const auto first = cluster.Send("first");
  ASSERT_TRUE(cluster.RunUntil([&] { return first->acknowledged(); }));
  cluster.SetControllerAway(true);
  log::PartitionLog& log = *cluster.Replica(1)->log();
  const auto in_second_batch = static_cast<size_t>(log.size_bytes()) + kBatchHeaderBytes + 2;
  for (int i = 0; i < 3; ++i)
    ASSERT_TRUE(log.AppendAsLeader(BatchBuilder().Add("k", "v", 1).Build(), LeaderEpoch(1), 1).ok());
  ASSERT_TRUE(log.CloseCleanly().ok());
  cluster.disk(1).FlipBit("/data/t-0/00000000000000000000.log", in_second_batch, 0);
  log.DistrustPageCache();
  EventLog events(&cluster.clock, &cluster.loop);
  EXPECT_EQ(FindUnknownEpoch(*cluster.Replica(1), /*altered=*/true, &events), std::nullopt);
}

}  // namespace
}  // namespace synod::broker::replication
