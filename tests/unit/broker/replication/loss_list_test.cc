// B32: the size and the format of the cluster's list of losses.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {
namespace {

class LossListTest : public ::testing::Test {
 protected:
  bool Report(int32_t partition, const std::string& kind = "test") {
    return brokers_.at(1).replicas->losses()->Report(
        {.id = cluster::LossId(kind, absl::StrCat(partition)), .kind = kind, .ranges = {{{"t", partition}}}});
  }
  const cluster::LossList& List() { return brokers_.at(3).image.losses(); }
  size_t CountSettledEntries() {
    brokers_.Run(absl::Seconds(15));
    return List().entries().size();
  }
  void AcknowledgeAll() {
    for (const auto& [id, loss] : List().entries()) brokers_.ensemble.Commit({cluster::AcknowledgeLoss(loss)});
  }

  ReplicaCluster brokers_;
};

TEST_F(LossListTest, B32TenThousandPartitionsMakeAFewSmallEntries) {
  for (int32_t partition = 0; partition < 10'000; ++partition) {
    Report(partition);
    if (partition % 500 == 0) brokers_.Run(absl::Seconds(1));
  }
  EXPECT_LE(CountSettledEntries(), 4u);
  int64_t partitions = 0;
  for (const auto& [id, loss] : List().entries()) {
    partitions += std::ssize(loss.ranges) + loss.omitted;
    EXPECT_LT(brokers_.ensemble.Get(cluster::LossPath(id))->data.size(), 2000u);
  }
  EXPECT_EQ(partitions, 10'000);
}

TEST_F(LossListTest, B45EveryGapIsListedWithItsOffsets) {
  for (int32_t partition = 0; partition < 50; ++partition) Report(partition, cluster::kCorruptRecordsLoss);
  brokers_.Run(3 * LossReporter::kGatherAgain);
  EXPECT_EQ(CountSettledEntries(), 3u);
  for (const auto& [id, loss] : List().entries()) EXPECT_EQ(loss.omitted, 0);
}

TEST_F(LossListTest, B32AFullListDropsAcknowledgedEntriesFirstAndThenCounts) {
  constexpr size_t kMax = cluster::LossList::kMaxEntries;
  int32_t kinds = 0;
  const auto report = [&](size_t count) {
    for (size_t i = 0; i < count; ++i) Report(0, absl::StrCat("kind", kinds++));
    EXPECT_LE(CountSettledEntries(), kMax);
  };
  report(10);
  AcknowledgeAll();
  report(kMax);
  EXPECT_EQ(List().unacknowledged(), kMax);
  EXPECT_FALSE(List().entries().contains(cluster::kOverflowLoss));
  report(5);
  EXPECT_EQ(List().entries().at(cluster::kOverflowLoss).omitted, 6);
  brokers_.ensemble.Commit({cluster::AcknowledgeLoss(List().entries().at(cluster::kOverflowLoss))});
  report(1);
  EXPECT_EQ(List().unacknowledged(), kMax);
  EXPECT_EQ(List().entries().at(cluster::kOverflowLoss).omitted, 1);
}

TEST(LossCodec, B32KeepsEveryFieldAndTakesGarbageForALoss) {
  const cluster::Loss loss{"id", "kind", BrokerId(2), 17, "why \"\n", {{{"t", 1}, 2, 3, TopicId{{7}}}}, 4, true, 5};
  EXPECT_EQ(*cluster::DecodeLoss("id", cluster::EncodeLoss(loss), 5), loss);
  for (const char* data : {"", "{", "[]", R"({"acknowledged":true})"}) {
    const cluster::Loss garbled = cluster::DecodeLossOrUnreadable("id", data, 0);
    EXPECT_TRUE(garbled.kind == cluster::kUnreadableLoss && !garbled.acknowledged) << data;
  }
  // Ids are stored, so they must not change between releases.
  EXPECT_EQ(cluster::LossId("a", "b"), "c31904682941");
}

}  // namespace
}  // namespace synod::broker::replication
