// For how long the controller has the replicas of a deleted topic kept (B30), and its groups' offsets (B35).
#include <gtest/gtest.h>

#include "broker/cluster/features.h"
#include "broker/cluster/kept_offsets.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/unit/broker/controller/small_cluster.h"

namespace synod::broker::controller {
namespace {

class TopicDeletionTest : public ::testing::Test {
 protected:
  void Delete(bool with_feature, bool restoring = false) {
    cluster_.Start(1);
    cluster_.CreateTopic("t", {{1}, {1}});
    const cluster::Features features = with_feature ? cluster::SupportedFeatures() : cluster::Features();
    Put(cluster::KnownBrokerPath(BrokerId(1)), cluster::EncodeKnownBroker({"", features}));
    Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({{"retention.ms", "5"}, {"unknown", "x"}}));
    cluster_.RunFor(absl::Seconds(1));
    id_ = cluster_.broker(1).image.topic("t")->id;
    if (restoring) Put(cluster::LinkedTopicPath(id_), cluster::EncodeLinkedTopic({.name = "t", .since_ms = 1}));
    cluster_.DeleteTopic("t");
    cluster_.RunFor(absl::Seconds(1));
  }
  void Put(const std::string& path, const std::string& data) {
    cluster::Write write = cluster::Write::Put(path, data);
    write.make_parents = true;
    cluster_.ensemble.Commit({write});
  }
  cluster::Tombstone Stored() {
    return *cluster::DecodeTombstone(cluster_.ensemble.Get(cluster::TombstonePath(id_))->data);
  }
  void KeepOffsets(int groups, size_t bytes) {
    for (int i = 0; i < groups; ++i)
      Put(cluster::KeptGroupOffsetsPath(id_, std::to_string(i)), std::string(bytes, 'x'));
  }
  size_t KeptZnodes() { return cluster_.ensemble.tree().Children(std::string(cluster::kKeptOffsetsPath)).size(); }

  SmallCluster cluster_;
  TopicId id_;
};

TEST_F(TopicDeletionTest, B30ATopicIsKeptForAnHourWithItsSettings) {
  Delete(/*with_feature=*/true);
  EXPECT_EQ(Stored().kept, (cluster::KeptTopic{Stored().deleted_ms + 3'600'000, 2, 2, {{"retention.ms", "5"}}}));
  cluster_.RunFor(absl::Minutes(59));
  EXPECT_TRUE(Stored().kept.has_value());
  cluster_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(Stored().kept.has_value());
}

TEST_F(TopicDeletionTest, B30AnUndeleteThatHasBegunDoesNotExpire) {
  Delete(/*with_feature=*/true);
  cluster::Tombstone tombstone = Stored();
  tombstone.kept->new_id = TopicId{{7}};
  tombstone.kept->new_name = "u";
  Put(cluster::TombstonePath(id_), cluster::EncodeTombstone(tombstone));
  cluster_.RunFor(absl::Minutes(62));
  EXPECT_EQ(Stored(), tombstone);
}

TEST_F(TopicDeletionTest, B30NothingIsKeptWhileABrokerLacksTheFeature) {
  Delete(/*with_feature=*/false);
  EXPECT_FALSE(Stored().kept.has_value());
}

TEST_F(TopicDeletionTest, P5AnUnfinishedRestoreIsNotKept) {
  Delete(/*with_feature=*/true, /*restoring=*/true);
  EXPECT_FALSE(Stored().kept.has_value());
}

TEST_F(TopicDeletionTest, B30NothingIsKeptWithATimeOfZero) {
  cluster_.options.deleted_topic_retention = absl::ZeroDuration();
  Delete(/*with_feature=*/true);
  EXPECT_FALSE(Stored().kept.has_value());
}

TEST_F(TopicDeletionTest, B30AReplicaThatIsBeingAddedCounts) {
  Delete(/*with_feature=*/true);
  cluster_.CreateTopic("moving", {{1}});
  cluster_.ChangeTopic("moving", [](cluster::TopicInfo* topic) {
    topic->partitions[0].replicas.push_back(BrokerId(2));
    topic->partitions[0].adding = {BrokerId(2)};
  });
  cluster_.RunFor(absl::Seconds(1));
  id_ = cluster_.broker(1).image.topic("moving")->id;
  cluster_.DeleteTopic("moving");
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Stored().kept->replicas, 2);
}

TEST_F(TopicDeletionTest, B35OffsetsExpireWithTheFilesAlsoUnderANewController) {
  Delete(/*with_feature=*/true);
  KeepOffsets(1500, 10);
  cluster_.Kill(1);
  cluster_.RunFor(absl::Minutes(1));
  cluster_.Start(1);
  cluster_.RunFor(absl::Minutes(57));
  EXPECT_EQ(KeptZnodes(), 1501) << "with the mark";
  cluster_.RunFor(absl::Minutes(5));
  EXPECT_EQ(KeptZnodes(), 0);
}

TEST_F(TopicDeletionTest, B35APurgeRemovesTheOffsets) {
  Delete(/*with_feature=*/true);
  KeepOffsets(2, 10);
  Put(cluster::TombstonePath(id_), cluster::EncodeTombstone({"t", Stored().deleted_ms}));
  cluster_.RunFor(absl::Minutes(1));
  EXPECT_EQ(KeptZnodes(), 0);
}

TEST_F(TopicDeletionTest, B35TheOldestTopicLosesItsOffsetsAndItsMarkAtTheLimit) {
  Delete(/*with_feature=*/true);
  KeepOffsets(40, cluster::kKeptOffsetsGroupBytes);
  cluster_.CreateTopic("newer", {{1}});
  cluster_.RunFor(absl::Seconds(1));
  id_ = cluster_.broker(1).image.topic("newer")->id;
  cluster_.DeleteTopic("newer");
  cluster_.RunFor(absl::Seconds(1));
  KeepOffsets(30, cluster::kKeptOffsetsGroupBytes);
  cluster_.RunFor(absl::Minutes(1));
  EXPECT_EQ(KeptZnodes(), 31);
  EXPECT_TRUE(cluster_.ensemble.Get(cluster::KeptOffsetsMarkPath(id_)).has_value());
}

}  // namespace
}  // namespace synod::broker::controller
