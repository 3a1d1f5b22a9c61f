// What a broker reads at its start (B4), against a whole coordinator.
#include "broker/coordination/tree_reader.h"

#include <future>

#include "broker/cluster/znode_layout.h"
#include "tests/unit/broker/coordination/ensemble_fixture.h"

namespace synod::broker::coordination {
namespace {

// Empty for a value that is no kind of the image. There is no default, so a new kind does not compile without a path.
std::string ExamplePathOf(cluster::ImagePath::Kind kind) {
  using enum cluster::ImagePath::Kind;
  const BrokerId broker(1);
  const TopicId id{{1}};
  switch (kind) {
    case kOther:
      return "";
    case kClusterId:
      return std::string(cluster::kClusterIdPath);
    case kBroker:
      return cluster::BrokerPath(broker);
    case kTopic:
      return cluster::TopicPath("t");
    case kPartitionState:
      return cluster::PartitionStatePath({"t", 0});
    case kTopicConfig:
      return cluster::TopicConfigPath("t");
    case kBrokerConfig:
      return cluster::BrokerConfigPath("1");
    case kClientConfig:
      return cluster::ClientConfigPath("users/alice");
    case kAcl:
      return std::string(cluster::kLiteralAclsPath) + "/Topic/t";
    case kController:
      return std::string(cluster::kControllerPath);
    case kControllerEpoch:
      return std::string(cluster::kControllerEpochPath);
    case kDeleteTopic:
      return cluster::DeleteTopicPath("t");
    case kPreferredElection:
      return std::string(cluster::kPreferredElectionPath);
    case kDiskCounter:
      return cluster::DiskCounterPath(broker, "directory");
    case kGroupSlot:
      return cluster::GroupSlotPath(0);
    case kEpochFloor:
      return std::string(cluster::kEpochFloorPath);
    case kFeatures:
      return std::string(cluster::kFeaturesPath);
    case kLink:
      return std::string(cluster::kLinksPath) + "/source";
    case kLinkedTopic:
      return std::string(cluster::kLinkedTopicsPath) + "/" + id.ToString();
    case kKnownBroker:
      return cluster::KnownBrokerPath(broker);
    case kMaintenance:
      return cluster::MaintenancePath(broker);
    case kTombstone:
      return cluster::TombstonePath(id);
    case kRecoveryReport:
      return cluster::RecoveryReportPath(broker, "t");
    case kRecoveryStatus:
      return cluster::RecoveryStatusPath("t");
    case kQuarantineReport:
      return cluster::QuarantineReportPath(broker, id);
    case kLoss:
      return cluster::LossPath("0123456789ab");
  }
  return "";
}

class TreeReaderTest : public WithCoordinator {
 protected:
  // Creates `paths` with their parents, and returns the paths that a start reads.
  std::vector<std::string> CreateAndRead(const std::vector<std::string>& paths) {
    Broker broker(&loop_, servers(), "/kafka");
    for (const std::string& path : paths) {
      cluster::Write write = cluster::Write::Put(path, "");
      write.make_parents = true;
      EXPECT_EQ(broker.Commit({write}).result, cluster::WriteResult::kDone) << path;
    }
    client::ClientOptions options;
    options.servers = servers() + "/kafka";
    std::promise<client::Result<TreeContent>> promise;
    const auto reader = client::Client::Create(std::move(options));
    ReadTree(reader->get(), [&](client::Result<TreeContent> read) { promise.set_value(std::move(read)); });
    const client::Result<TreeContent> tree = promise.get_future().get();
    std::vector<std::string> read;
    for (const cluster::ZnodeChange& node : tree.value().nodes) read.push_back(node.path);
    return read;
  }
};

TEST_F(TreeReaderTest, TheZnodesOfOtherApplicationsAreNotRead) {
  EXPECT_THAT(CreateAndRead({"/config/topics/t", "/app/a"}),
              ::testing::ElementsAre("/", "/config", "/config/topics", "/config/topics/t"));
}

TEST_F(TreeReaderTest, EveryKindOfZnodeInTheImageIsRead) {
  std::vector<std::string> paths = {std::string(cluster::kExtendedAclsPath) + "/prefixed/Topic/t"};
  for (int number = 0; number <= UINT8_MAX; ++number) {
    const auto kind = static_cast<cluster::ImagePath::Kind>(number);
    const std::string path = ExamplePathOf(kind);
    if (path.empty()) continue;
    ASSERT_EQ(cluster::ParseImagePath(path).kind, kind) << path;
    paths.push_back(path);
  }
  EXPECT_THAT(CreateAndRead(paths), ::testing::IsSupersetOf(paths));
}

}  // namespace
}  // namespace synod::broker::coordination
