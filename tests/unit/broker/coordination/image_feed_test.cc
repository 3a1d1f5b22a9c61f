// B4: what the image says of a zxid is so, however events and the reading of the tree overlap.
#include "broker/coordination/image_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/random.h"
#include "tests/support/search_share.h"

namespace synod::broker::coordination {
namespace {

using cluster::ClusterImage;
using cluster::ZnodeChange;

ZnodeChange Config(const std::string& topic, int64_t value, int64_t czxid, int64_t mzxid) {
  return {cluster::TopicConfigPath(topic), cluster::EncodeConfig({{"v", absl::StrCat(value)}}), 0, czxid, mzxid};
}
ZnodeEvent Changed(ZnodeChange node) {
  ZnodeEvent event;
  event.zxid = node.mzxid;
  event.path = node.path;
  event.node = std::move(node);
  return event;
}
ZnodeEvent Unseen(const std::string& topic, int64_t zxid) {
  return {zxid, false, std::nullopt, cluster::TopicConfigPath(topic)};
}
ZnodeEvent Deleted(const std::string& topic, int64_t zxid) {
  return {zxid, true, std::nullopt, cluster::TopicConfigPath(topic)};
}
std::string Value(const ClusterImage& image, const std::string& topic) {
  const auto& config = image.topic_config(topic);
  return config.empty() ? "none" : config.at("v");
}

class ImageFeedTest : public ::testing::Test {
 protected:
  ClusterImage image_;
  ImageFeed feed_{&image_};
};

TEST_F(ImageFeedTest, NothingIsShownBeforeTheTreeWasRead) {
  EXPECT_FALSE(feed_.OnEvents({Changed(Config("t", 1, 5, 5))}, 5).has_value());
  EXPECT_EQ(image_.zxid(), 0);
  EXPECT_TRUE(feed_.OnTree({Config("u", 2, 3, 3)}, 3).has_value());
  EXPECT_EQ(image_.zxid(), 5);
  EXPECT_EQ(Value(image_, "t"), "1");
  EXPECT_EQ(Value(image_, "u"), "2");
}

TEST_F(ImageFeedTest, TheDataOfOtherApplicationsIsNotAwaited) {
  feed_.OnEvents({{5, false, std::nullopt, "/app/counter"}}, 5);
  feed_.OnTree({Config("t", 1, 3, 3)}, 3);
  EXPECT_EQ(image_.zxid(), 5);
  feed_.OnEvents({{6, false, std::nullopt, "/app/counter"}}, 6);
  EXPECT_EQ(image_.zxid(), 6);
}

// The reading shows a change of zxid 9, and one of zxid 8 is not in it: the image waits for the stream to come that
// far.
TEST_F(ImageFeedTest, ATreeAheadOfTheStreamWaits) {
  feed_.OnEvents({}, 5);
  EXPECT_FALSE(feed_.OnTree({Config("t", 9, 3, 9)}, 9).has_value());
  EXPECT_FALSE(feed_.OnEvents({Changed(Config("u", 8, 8, 8))}, 8).has_value());
  EXPECT_TRUE(feed_.OnEvents({Changed(Config("t", 9, 3, 9))}, 9).has_value());
  EXPECT_EQ(Value(image_, "t"), "9");
  EXPECT_EQ(Value(image_, "u"), "8");
}

TEST_F(ImageFeedTest, AnOldDeletionDoesNotTakeWhatWasMadeAgain) {
  feed_.OnEvents({Deleted("t", 6)}, 6);
  feed_.OnTree({Config("t", 7, 7, 7)}, 7);
  feed_.OnEvents({Changed(Config("t", 7, 7, 7))}, 7);
  EXPECT_EQ(Value(image_, "t"), "7");
}

// A change whose node had changed again when the server looked is not shown yet, and nobody is told that it is.
TEST_F(ImageFeedTest, TheZxidWaitsForChangesThatAreStillToCome) {
  feed_.OnEvents({}, 5);
  feed_.OnTree({Config("t", 5, 5, 5)}, 5);
  feed_.OnEvents({Unseen("t", 7), Changed(Config("u", 8, 8, 8))}, 8);
  EXPECT_EQ(image_.zxid(), 6);
  EXPECT_EQ(Value(image_, "u"), "8");
  feed_.OnEvents({Changed(Config("t", 9, 5, 9))}, 9);
  EXPECT_EQ(image_.zxid(), 9);
}

TEST_F(ImageFeedTest, AMarkOfProgressMovesTheZxid) {
  feed_.OnEvents({}, 5);
  feed_.OnTree({}, 5);
  EXPECT_TRUE(feed_.OnEvents({}, 50).has_value());
  EXPECT_EQ(image_.zxid(), 50);
  EXPECT_FALSE(feed_.OnEvents({}, 50).has_value());
}

TEST_F(ImageFeedTest, AfterARestartWhatWentMeanwhileIsGone) {
  feed_.OnEvents({}, 5);
  feed_.OnTree({Config("t", 1, 1, 1), Config("u", 2, 2, 2)}, 2);
  feed_.Restart();
  EXPECT_FALSE(feed_.following());
  feed_.OnEvents({}, 90);
  EXPECT_EQ(Value(image_, "t"), "1");
  const ImageFeed::Delta delta = feed_.OnTree({Config("u", 2, 2, 2)}, 80);
  ASSERT_TRUE(delta.has_value());
  EXPECT_THAT(delta->topic_configs, ::testing::ElementsAre("t"));
  EXPECT_EQ(Value(image_, "t"), "none");
}

// ---- as a property ----

// Some nodes of one parent, and everything that ever happened to them.
struct History {
  struct Node {
    int64_t czxid = 0, mzxid = 0;  // of a deleted one: mzxid is its end
    bool there = false;
  };
  static constexpr int kNodes = 4;

  static std::string Name(int node) { return absl::StrCat("t", node); }
  int64_t now() const { return static_cast<int64_t>(states.size()) - 1; }
  void Step(Random* random) {
    std::map<int, Node> next = states.back();
    const int chosen = static_cast<int>(random->Below(kNodes));
    Node& node = next[chosen];
    const int64_t zxid = now() + 1;
    const bool deletes = node.there && random->OneIn(3);
    if (!node.there) node.czxid = zxid;
    node.there = !deletes;
    node.mzxid = zxid;
    states.push_back(next);
    changed.push_back(chosen);
  }
  std::optional<ZnodeChange> Read(int node, int64_t at) const {
    const auto found = states[at].find(node);
    if (found == states[at].end() || !found->second.there) return std::nullopt;
    return Config(Name(node), found->second.mzxid, found->second.czxid, found->second.mzxid);
  }
  std::string ValueAt(int node, int64_t at) const {
    const auto read = Read(node, at);
    return read.has_value() ? absl::StrCat(read->mzxid) : "none";
  }
  // What a server that has applied `looked` tells of the change `zxid`.
  ZnodeEvent Event(int64_t zxid, int64_t looked) const {
    const int node = changed[zxid];
    const auto then = Read(node, zxid);
    if (!then.has_value()) return Deleted(Name(node), zxid);
    const auto seen = Read(node, looked);
    return seen.has_value() && seen->mzxid == zxid ? Changed(*seen) : Unseen(Name(node), zxid);
  }

  std::vector<std::map<int, Node>> states{{}};  // by zxid
  std::vector<int> changed{-1};
};

// The reading of the tree, at random moments from `from` on (coordination/tree_reader.h).
std::vector<ZnodeChange> ReadAtRandom(const History& history, int64_t from, Random* random, int64_t* newest) {
  const int64_t named = from + static_cast<int64_t>(random->Below(history.now() - from + 1));
  *newest = 0;
  for (int64_t zxid = 1; zxid <= named; ++zxid) {  // the parent's pzxid
    const int node = history.changed[zxid];
    if (history.Read(node, zxid).has_value() != history.Read(node, zxid - 1).has_value()) *newest = zxid;
  }
  std::vector<ZnodeChange> nodes;
  for (int node = 0; node < History::kNodes; ++node) {
    if (!history.Read(node, named).has_value()) continue;
    const int64_t at = named + static_cast<int64_t>(random->Below(history.now() - named + 1));
    std::optional<ZnodeChange> read = history.Read(node, at);
    *newest = std::max(*newest, read.has_value() ? read->mzxid : at);
    if (read.has_value()) nodes.push_back(*std::move(read));
  }
  return nodes;
}

TEST(ImageFeedProperty, WhatTheImageSaysOfAZxidIsSo) {
  for (uint64_t seed = 1; seed <= SearchShare(2000u); ++seed) {
    Random random(seed);
    ClusterImage image;
    ImageFeed feed(&image);
    History history;
    int64_t told = 0;
    for (uint64_t steps = random.Below(10); steps > 0; --steps) history.Step(&random);
    auto tell = [&](int64_t until) {
      std::vector<ZnodeEvent> events;
      for (; told < until; ++told) events.push_back(history.Event(told + 1, history.now()));
      feed.OnEvents(std::move(events), told);
    };
    auto check = [&] {
      for (int node = 0; node < History::kNodes && image.zxid() > 0; ++node) {
        const std::string shown = Value(image, History::Name(node));
        bool was = false;
        for (int64_t at = image.zxid(); at <= told && !was; ++at) was = history.ValueAt(node, at) == shown;
        ASSERT_TRUE(was) << "seed " << seed << ": node " << node << " is " << shown << " at " << image.zxid();
      }
    };
    told = history.now();
    const int64_t from = told;
    feed.OnEvents({}, told);
    bool read = false;
    for (int i = 0; i < 60; ++i) {
      history.Step(&random);
      if (random.OneIn(3)) tell(told + 1 + static_cast<int64_t>(random.Below(history.now() - told)));
      if (!read && random.OneIn(10)) {
        int64_t newest = 0;
        std::vector<ZnodeChange> nodes = ReadAtRandom(history, from, &random, &newest);
        feed.OnTree(std::move(nodes), newest);
        read = true;
      }
      ASSERT_NO_FATAL_FAILURE(check());
    }
    if (!read) continue;
    tell(history.now());
    ASSERT_TRUE(feed.following()) << seed;
    ASSERT_EQ(image.zxid(), history.now()) << seed;
    ASSERT_NO_FATAL_FAILURE(check());
  }
}

}  // namespace
}  // namespace synod::broker::coordination
