#include "broker/cluster/cluster_image.h"

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace synod::broker::cluster {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ClusterImageTest : public ::testing::Test {
 protected:
  ZnodeChange Node(std::string path, std::string data, int32_t version = 0) {
    ++zxid_;
    const int64_t czxid = czxids_.try_emplace(path, zxid_).first->second;
    return {std::move(path), std::move(data), version, czxid, zxid_};
  }
  ZnodeChange Gone(std::string path) {
    czxids_.erase(path);
    return {std::move(path), std::nullopt, 0, 0, ++zxid_};
  }
  ZnodeChange Topic(const std::string& name, uint8_t id, size_t partitions) {
    TopicInfo topic;
    topic.id.bytes.fill(id);
    topic.partitions.resize(partitions);
    for (PartitionInfo& partition : topic.partitions) partition.replicas = {BrokerId(1)};
    return Node(TopicPath(name), EncodeTopic(topic));
  }
  ZnodeChange State(const TopicPartition& partition, int32_t epoch, int32_t version = 0) {
    PartitionState state;
    state.leader = BrokerId(1);
    state.leader_epoch = LeaderEpoch(epoch);
    state.isr = {BrokerId(1)};
    return Node(PartitionStatePath(partition), EncodePartitionState(state), version);
  }
  ZnodeChange Broker(const DiskReport& disks = {}) {
    return Node(BrokerPath(BrokerId(1)), EncodeBroker({.endpoints = {{"PLAINTEXT", "h", 1}}, .disks = disks}, 0));
  }
  ImageDelta Apply(const std::vector<ZnodeChange>& changes) { return image_.Apply(changes, zxid_); }

  ClusterImage image_;
  int64_t zxid_ = 0;
  std::map<std::string, int64_t> czxids_;
};

TEST_F(ClusterImageTest, B4DeltaNamesWhatChangedAndNothingElse) {
  ImageDelta delta = Apply({Topic("t", 1, 2), State({"t", 0}, 0), State({"t", 1}, 0)});
  EXPECT_THAT(delta.topics, ElementsAre("t"));
  EXPECT_THAT(delta.partitions, ElementsAre(TopicPartition{"t", 0}, TopicPartition{"t", 1}));
  EXPECT_FALSE(delta.controller);
  delta = Apply({State({"t", 1}, 1, 1)});
  EXPECT_THAT(delta.topics, IsEmpty());
  EXPECT_THAT(delta.partitions, ElementsAre(TopicPartition{"t", 1}));
  EXPECT_EQ(image_.partition({"t", 1})->state->leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(image_.partition({"t", 1})->state->version, 1);
  EXPECT_EQ(image_.zxid(), zxid_);
}

TEST_F(ClusterImageTest, RepeatedAndOlderChangesDoNothing) {
  const std::vector<ZnodeChange> old = {Topic("t", 1, 1), State({"t", 0}, 0)};
  Apply(old);
  Apply({State({"t", 0}, 1, 1)});
  EXPECT_TRUE(image_.Apply(old, zxid_).empty());
  EXPECT_EQ(image_.partition({"t", 0})->state->leader_epoch, LeaderEpoch(1));
  Apply({Gone(PartitionStatePath({"t", 0})), Gone(TopicPath("t"))});
  EXPECT_TRUE(image_.Apply(old, zxid_).empty()) << "a deleted topic came back";
  EXPECT_EQ(image_.topic("t"), nullptr);
  EXPECT_EQ(image_.zxid(), zxid_);
}

TEST_F(ClusterImageTest, StateMayComeBeforeItsTopic) {
  EXPECT_TRUE(Apply({State({"t", 0}, 4)}).empty());
  EXPECT_EQ(image_.partition({"t", 0}), nullptr);
  EXPECT_THAT(Apply({Topic("t", 1, 1)}).partitions, ElementsAre(TopicPartition{"t", 0}));
  EXPECT_EQ(image_.partition({"t", 0})->state->leader_epoch, LeaderEpoch(4));
}

TEST_F(ClusterImageTest, B5TopicCreatedAgainShowsNothingOfItsFormerLife) {
  Apply({Topic("t", 1, 2), State({"t", 0}, 4), State({"t", 1}, 4)});
  const TopicId before = image_.topic("t")->id;
  const ImageDelta delta = Apply(
      {Gone(PartitionStatePath({"t", 0})), Gone(PartitionStatePath({"t", 1})), Gone(TopicPath("t")), Topic("t", 2, 1)});
  EXPECT_THAT(delta.partitions, ElementsAre(TopicPartition{"t", 0}, TopicPartition{"t", 1}));
  EXPECT_EQ(image_.partition({"t", 0})->state, std::nullopt);
  EXPECT_EQ(image_.partition({"t", 1}), nullptr);
  EXPECT_EQ(image_.topic(before, nullptr), nullptr);
  std::string name;
  EXPECT_NE(image_.topic(image_.topic("t")->id, &name), nullptr);
  EXPECT_EQ(name, "t");
}

TEST_F(ClusterImageTest, ReplaceDropsWhatIsNotThere) {
  Apply({Topic("gone", 1, 1), State({"gone", 0}, 0), Topic("kept", 2, 1)});
  const ZnodeChange kept = Topic("kept", 2, 1);
  const ImageDelta delta = image_.Replace({kept, Node("/controller_epoch", "5", 4)}, zxid_);
  EXPECT_THAT(delta.topics, ElementsAre("gone"));
  EXPECT_THAT(delta.partitions, ElementsAre(TopicPartition{"gone", 0}));
  EXPECT_TRUE(delta.controller);
  EXPECT_EQ(image_.controller().epoch, 5);
  EXPECT_EQ(image_.controller().epoch_version, 4);
  EXPECT_EQ(image_.topics().size(), 1u);
}

TEST_F(ClusterImageTest, GrowingATopicTouchesOnlyNewPartitions) {
  Apply({Topic("t", 1, 2), State({"t", 0}, 4)});
  EXPECT_THAT(Apply({Topic("t", 1, 3)}).partitions, ElementsAre(TopicPartition{"t", 2}));
  EXPECT_EQ(image_.partition({"t", 0})->state->leader_epoch, LeaderEpoch(4));
}

TEST_F(ClusterImageTest, WhatDoesNotParseIsLeftOutAndNamed) {
  const ImageDelta delta = Apply({Node("/brokers/ids/1", "{"), Node(GroupSlotPath(3), "rubbish", 6)});
  EXPECT_TRUE(delta.brokers.empty());
  EXPECT_EQ(image_.broker(BrokerId(1)), nullptr);
  EXPECT_EQ(image_.group_slot(3).broker, kNoBroker);
  EXPECT_EQ(image_.group_slot(3).version, 6) << "or nobody could write it anew";
  EXPECT_EQ(image_.problems().size(), 2u);
  EXPECT_EQ(image_.problems()[0], "/brokers/ids/1: the data is not a JSON object");
  Apply({Gone("/brokers/ids/1"), Gone(GroupSlotPath(3))});
  EXPECT_TRUE(image_.problems().empty());
}

// Whoever takes it for a deletion removes the data of the topic.
TEST_F(ClusterImageTest, TopicThatCannotBeReadStaysAsItWasKnown) {
  Apply({Topic("t", 1, 1), State({"t", 0}, 4), Node(TopicConfigPath("t"), EncodeConfig({{"retention.ms", "5"}}))});
  const ImageDelta delta =
      Apply({Node(TopicPath("t"), "{", 7), Node(PartitionStatePath({"t", 0}), "?", 8), Node(TopicConfigPath("t"), "")});
  EXPECT_THAT(delta.topics, IsEmpty());
  EXPECT_TRUE(image_.unreadable("t"));
  ASSERT_NE(image_.topic("t"), nullptr);
  EXPECT_EQ(image_.topic("t")->version, 7) << "or nobody could write it anew";
  EXPECT_EQ(image_.partition({"t", 0})->state->leader_epoch, LeaderEpoch(4));
  EXPECT_EQ(image_.partition({"t", 0})->state->version, 8);
  EXPECT_EQ(image_.topic_config("t").at("retention.ms"), "5");
  EXPECT_EQ(image_.problems().size(), 3u);
  // One who comes now knows nothing of it but that it is there.
  ClusterImage other;
  other.Apply({Node(TopicPath("t"), "{"), Node(TopicConfigPath("t"), "")}, zxid_);
  EXPECT_EQ(other.topic("t"), nullptr);
  EXPECT_TRUE(other.unreadable("t"));
  EXPECT_EQ(other.topic_config("t").at("retention.ms"), "-1") << "nothing goes by settings that it perhaps lacks";
  EXPECT_THAT(other.Apply({Gone(TopicPath("t"))}, zxid_).topics, ElementsAre("t"));
  EXPECT_FALSE(other.unreadable("t"));
}

TEST_F(ClusterImageTest, DeletionMarksAreKnownWithAndWithoutTopic) {
  Apply({Topic("t", 1, 1)});
  const ImageDelta delta = Apply({Node(DeleteTopicPath("t"), ""), Node(DeleteTopicPath("none"), "")});
  EXPECT_THAT(delta.topics, ElementsAre("none", "t"));
  EXPECT_TRUE(delta.admin);
  EXPECT_TRUE(image_.topic("t")->deleting);
  EXPECT_THAT(image_.deletions(), ElementsAre("none", "t"));
  Apply({Gone(DeleteTopicPath("t"))});
  EXPECT_FALSE(image_.topic("t")->deleting);
}

TEST_F(ClusterImageTest, B23DiskReportMarksItsPartitionsWhileTheBrokerIsRegistered) {
  TopicId id;
  id.bytes.fill(1);
  Apply({Broker({.slow = {{id, {0}}}})});
  Apply({Topic("t", 1, 3), Topic("u", 2, 1)});
  EXPECT_THAT(image_.partition({"t", 0})->slow, ElementsAre(BrokerId(1)));
  EXPECT_THAT(image_.partition({"u", 0})->slow, IsEmpty());
  EXPECT_THAT(Apply({Broker({.offline = {{id, {1, 99}}}})}).partitions,
              ElementsAre(TopicPartition{"t", 0}, TopicPartition{"t", 1}));
  EXPECT_THAT(image_.partition({"t", 0})->slow, IsEmpty());
  EXPECT_THAT(image_.partition({"t", 1})->offline, ElementsAre(BrokerId(1)));
  Apply({Gone(BrokerPath(BrokerId(1)))});
  EXPECT_THAT(image_.partition({"t", 1})->offline, IsEmpty());
}

TEST_F(ClusterImageTest, MaintenanceHoldsAcrossRegistrationsUntilItsZnodeIsDeleted) {
  const BrokerId id(1);
  Apply({Broker()});
  EXPECT_THAT(Apply({Node(MaintenancePath(id), "")}).brokers, ElementsAre(id));
  EXPECT_TRUE(image_.broker(id)->maintenance);
  Apply({Gone(BrokerPath(id))});
  Apply({Broker()});
  EXPECT_TRUE(image_.broker(id)->maintenance);
  EXPECT_THAT(Apply({Gone(MaintenancePath(id))}).brokers, ElementsAre(id));
  EXPECT_FALSE(image_.broker(id)->maintenance);
  Apply({Broker()});
  EXPECT_FALSE(image_.broker(id)->maintenance);
}

}  // namespace
}  // namespace synod::broker::cluster
