// B4, against a whole coordinator.
#include "broker/coordination/image_watcher.h"

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/unit/broker/coordination/ensemble_fixture.h"

namespace synod::broker::coordination {
namespace {

using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

class ImageWatcherTest : public WithCoordinator {
 protected:
  void SetUp() override {
    WithCoordinator::SetUp();
    broker_ = std::make_unique<Broker>(&loop_, servers(), "/kafka");
  }
  void Watch() {
    ImageWatcherOptions options;
    options.servers = servers();
    options.chroot = "/kafka";
    auto watcher = ImageWatcher::Start(options, &image_, &loop_, [this](const cluster::ImageDelta&) { ++steps_; });
    ASSERT_TRUE(watcher.ok()) << watcher.status();
    watcher_ = *std::move(watcher);
  }
  bool WaitUntil(const std::function<bool()>& done) { return loop_.RunUntil(done); }
  static Write Parented(Write write) {
    write.make_parents = true;
    return write;
  }
  static Write Config(const std::string& topic, const std::string& value) {
    return Parented(Write::Put(cluster::TopicConfigPath(topic), cluster::EncodeConfig({{"v", value}})));
  }
  std::string Value(const std::string& topic) const {
    const auto& config = image_.topic_config(topic);
    return config.empty() ? "none" : config.at("v");
  }

  std::unique_ptr<Broker> broker_;
  cluster::ClusterImage image_;
  int steps_ = 0;
  std::unique_ptr<ImageWatcher> watcher_;
};

TEST_F(ImageWatcherTest, ShowsWhatIsThereAndWhatComes) {
  ASSERT_EQ(broker_->Commit({Config("t", "1"), Config("u", "1")}).result, WriteResult::kDone);
  Watch();
  ASSERT_TRUE(WaitUntil([&] { return Value("t") == "1"; }));
  EXPECT_TRUE(watcher_->following());
  const WriteOutcome outcome = broker_->Commit({Config("t", "2"), Write::Delete(cluster::TopicConfigPath("u"))});
  ASSERT_TRUE(WaitUntil([&] { return image_.zxid() >= outcome.zxid; }));
  EXPECT_EQ(Value("t"), "2");
  EXPECT_EQ(Value("u"), "none");
}

TEST_F(ImageWatcherTest, FollowsAClusterThatIsNotThereYet) {
  broker_.reset();
  Watch();
  ASSERT_TRUE(WaitUntil([&] { return steps_ > 0; }));  // at zxid 0, if nobody has written anything yet
  broker_ = std::make_unique<Broker>(&loop_, servers(), "/kafka");
  broker_->Commit({Config("t", "1")});
  EXPECT_TRUE(WaitUntil([&] { return Value("t") == "1"; }));
}

// Offsets are 20,000 writes a second: none is heard, and the zxid moves on all the same.
TEST_F(ImageWatcherTest, ConsumersAreLeftOut) {
  Watch();
  ASSERT_TRUE(WaitUntil([&] { return image_.zxid() > 0; }));
  const int before = steps_;
  WriteOutcome last;
  for (int i = 0; i < 200; ++i) last = broker_->Commit({Parented(Write::Put("/consumers/g/offsets/t/0", "1"))});
  ASSERT_TRUE(WaitUntil([&] { return image_.zxid() >= last.zxid; }));
  EXPECT_LT(steps_ - before, 100);  // marks of progress
}

TEST_F(ImageWatcherTest, GoesOnAfterTheServerWasAway) {
  ASSERT_EQ(broker_->Commit({Config("t", "1")}).result, WriteResult::kDone);
  Watch();
  ASSERT_TRUE(WaitUntil([&] { return Value("t") == "1"; }));
  server::ServerConfig config = server::testing::SmallConfig(directory_.path());
  config.client_port = server_.server().client_port();
  server_.Stop();
  ASSERT_TRUE(WaitUntil([&] { return !watcher_->following(); }));
  EXPECT_EQ(Value("t"), "1");
  server::testing::Running again(config);
  ASSERT_TRUE(again.status().ok()) << again.status();
  ASSERT_EQ(broker_->Commit({Config("t", "2")}).result, WriteResult::kDone);
  EXPECT_TRUE(WaitUntil([&] { return Value("t") == "2"; }));
}

// Many partitions are read side by side, which shortens the time from a start to the first acknowledgement.
TEST_F(ImageWatcherTest, ReadsManyPartitionsQuickly) {
#ifdef __SANITIZE_THREAD__  // large messages of gRPC take minutes there
  constexpr int kTopics = 4, kPartitions = 100;
#else
  constexpr int kTopics = 4, kPartitions = 2500;
#endif
  cluster::PartitionState state;
  state.leader = BrokerId(1);
  state.leader_epoch = LeaderEpoch(3);
  state.isr = {BrokerId(1)};
  state.registrations = {{BrokerId(1), {4711, "dir"}}};
  for (int t = 0; t < kTopics; ++t) {
    const std::string name = absl::StrCat("topic", t);
    cluster::TopicInfo topic;
    topic.id.bytes[0] = static_cast<uint8_t>(t + 1);
    topic.partitions.assign(kPartitions, {{BrokerId(1)}, {}, {}, std::nullopt});
    std::vector<Write> writes = {Parented(Write::Create(cluster::TopicPath(name), cluster::EncodeTopic(topic)))};
    for (int p = 0; p < kPartitions; ++p) {
      writes.push_back(
          Parented(Write::Create(cluster::PartitionStatePath({name, p}), cluster::EncodePartitionState(state))));
      if (writes.size() == 250 || p + 1 == kPartitions) {
        const WriteOutcome outcome = broker_->Commit(std::exchange(writes, {}));
        ASSERT_EQ(outcome.result, WriteResult::kDone) << outcome.message;
      }
    }
  }
  const absl::Time start = absl::Now();
  Watch();
  ASSERT_TRUE(WaitUntil([&] { return image_.zxid() > 0; }));
  RecordProperty("milliseconds", absl::StrCat(absl::ToInt64Milliseconds(absl::Now() - start)));
  ASSERT_EQ(image_.topics().size(), static_cast<size_t>(kTopics));
  for (const auto& [name, topic] : image_.topics()) {
    for (const cluster::PartitionInfo& partition : topic.partitions) {
      ASSERT_TRUE(partition.state.has_value()) << name;
      ASSERT_EQ(partition.state->leader, BrokerId(1));
    }
  }
}

}  // namespace
}  // namespace synod::broker::coordination
