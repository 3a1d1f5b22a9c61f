#include "broker/cluster/znode_layout.h"

#include "gtest/gtest.h"

namespace synod::broker::cluster {
namespace {

using Kind = ImagePath::Kind;

TEST(ZnodeLayout, PathsAreKafkasAndReadBack) {
  const auto parsed = [](const std::string& path) { return ParseImagePath(path); };
  EXPECT_EQ(BrokerPath(BrokerId(7)), "/brokers/ids/7");
  EXPECT_EQ(parsed(BrokerPath(BrokerId(7))), (ImagePath{Kind::kBroker, "", 7}));
  EXPECT_EQ(PartitionStatePath({"a.b", 12}), "/brokers/topics/a.b/partitions/12/state");
  EXPECT_EQ(parsed(PartitionStatePath({"a.b", 12})), (ImagePath{Kind::kPartitionState, "a.b", 12}));
  EXPECT_EQ(parsed(TopicPath("t")), (ImagePath{Kind::kTopic, "t", -1}));
  EXPECT_EQ(parsed(TopicConfigPath("t")), (ImagePath{Kind::kTopicConfig, "t", -1}));
  EXPECT_EQ(parsed(BrokerConfigPath("<default>")), (ImagePath{Kind::kBrokerConfig, "<default>", -1}));
  EXPECT_EQ(parsed(DeleteTopicPath("t")), (ImagePath{Kind::kDeleteTopic, "t", -1}));
  EXPECT_EQ(parsed(GroupSlotPath(49)), (ImagePath{Kind::kGroupSlot, "", 49}));
  EXPECT_EQ(parsed("/controller").kind, Kind::kController);
  EXPECT_EQ(parsed("/controller_epoch").kind, Kind::kControllerEpoch);
}

TEST(ZnodeLayout, OtherPathsAreNoneOfTheImage) {
  for (const char* path :
       {"/", "", "/brokers", "/brokers/ids", "/brokers/ids/", "/brokers/ids/x", "/brokers/ids/01", "/brokers/ids/-1",
        "/brokers/ids/99999999999", "/brokers/topics/t/partitions/0", "/brokers/topics/t/partitions/0/state/x",
        "/brokers/topics/t/partitions/a/state", "/consumers/g/offsets", "/controller/x", "/config/topics"}) {
    EXPECT_EQ(ParseImagePath(path).kind, Kind::kOther) << path;
  }
}

TEST(ZnodeLayout, GroupIdsOfAnyBytesAreNamesAndComeBack) {
  EXPECT_EQ(GroupPath("my-group"), "/consumers/my-group");
  EXPECT_EQ(GroupPath("a/b"), "/consumers/a%2Fb");
  EXPECT_EQ(GroupOffsetsPath("a/b", "t"), "/consumers/a%2Fb/offsets/t");
  EXPECT_EQ(EscapeName("."), "%2E");
  EXPECT_EQ(EscapeName(".."), "%2E%2E");
  EXPECT_EQ(EscapeName("..."), "...");
  for (const std::string& name : {std::string(), std::string("%"), std::string("a%2Fb"), std::string("\0\x1f\x7f", 3),
                                  std::string("gr\xc3\xbc\xc3\x9f"), std::string("\xff/."), std::string("..")}) {
    const std::string escaped = EscapeName(name);
    EXPECT_EQ(escaped.find('/'), std::string::npos);
    EXPECT_EQ(UnescapeName(escaped), name) << escaped;
  }
  for (const char* none : {"", "a%", "a%2", "%zz", "%2f", "%41", "a/b"})
    EXPECT_EQ(UnescapeName(none), std::nullopt) << none;
}

}  // namespace
}  // namespace synod::broker::cluster
