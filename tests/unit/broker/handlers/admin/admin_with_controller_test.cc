// Administration as a whole: what the handlers write, and what the real controllers make of it.
#include <memory>
#include <vector>

#include "broker/controller/controller.h"
#include "broker/handlers/metadata/live_leader.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

// The controller that would be beside the handlers in the same broker.
struct Neighbour {
  Neighbour(sim::MemoryEnsemble* ensemble, const Clock* clock, Executor* loop, BrokerId id)
      : options{.id = id},
        store(ensemble->NewClient()),
        controller({&options, &image, store.get(), clock, loop, Random(static_cast<uint64_t>(id.value()))}) {
    store->Follow(&image, [this](const cluster::ImageDelta& delta) { controller.OnImage(delta); });
  }
  BrokerOptions options;
  cluster::ClusterImage image;
  std::unique_ptr<sim::MemoryEnsemble::Client> store;
  controller::Controller controller;
};

class AdminWithControllerTest : public AdminTest {
 protected:
  AdminWithControllerTest() {
    controller_.SetAway(true);
    for (const int32_t id : {1, 2, 3})
      neighbours_.push_back(std::make_unique<Neighbour>(&ensemble_, &clock_, &loop_, BrokerId(id)));
    Settle(absl::Seconds(1));
  }
  const cluster::TopicInfo* topic(const std::string& name) { return broker().image.topic(name); }
  int16_t Delete(const std::string& name) {
    protocol::DeleteTopicsRequest request;
    request.topics.emplace_back().name = name;
    request.timeout_ms = 30000;
    return Ask(broker().admin.topics, &Topics::Delete, request).responses.at(0).error_code;
  }
  std::vector<std::unique_ptr<Neighbour>> neighbours_;
};

TEST_F(AdminWithControllerTest, LargeTopicsAreLedInNoTime) {
  const absl::Duration start = loop_.now();
  ASSERT_EQ(Create(Creation("large", 3000, 3)).error_code, 0);
  EXPECT_LT(loop_.now() - start, absl::Milliseconds(500)) << "1,000 partitions";
  EXPECT_TRUE(IsLed(broker().image, *topic("large")));
}

TEST_F(AdminWithControllerTest, ATopicLivesManyLivesAndEpochsNeverGoBack) {
  int32_t epoch = -1;
  for (int life = 0; life < 5; ++life) {
    const auto seen = AskMetadata(Named({"t"}, true), 12, 1 + life % 3).topics.at(0);
    ASSERT_EQ(seen.error_code, 0);
    EXPECT_GT(seen.partitions.at(0).leader_epoch, epoch);
    epoch = seen.partitions.at(0).leader_epoch;
    Settle();
    ASSERT_EQ(Delete("t"), 0);
    Settle();
  }
}

TEST_F(AdminWithControllerTest, LeadershipIsGivenBackOnRequest) {
  CreateTopicsRequest request = Creation("t", -1, -1);
  request.topics[0].assignments.push_back({0, {2, 3}});
  ASSERT_EQ(Create(request).error_code, 0);
  cluster::PartitionState state = *broker().image.partition({"t", 0})->state;
  state.leader = BrokerId(3);
  state.leader_epoch = state.leader_epoch + 1;
  Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state));
  Settle();
  protocol::ElectLeadersRequest election;
  election.timeout_ms = 5000;
  const auto results = Ask(broker().admin.elections, &Elections::Elect, election).replica_election_results;
  ASSERT_EQ(results.size(), 1u);
  EXPECT_EQ(results[0].partition_result.at(0).error_code, 0);
  EXPECT_EQ(broker().image.partition({"t", 0})->state->leader, BrokerId(2));
}

TEST_F(AdminWithControllerTest, PartitionsGrowAndMoveAndComeBack) {
  ASSERT_EQ(Create(Creation("t", 2, 2)).error_code, 0);
  protocol::CreatePartitionsRequest growth;
  growth.topics.push_back({"t", 7, std::nullopt});
  growth.timeout_ms = 5000;
  ASSERT_EQ(Ask(broker(2).admin.topics, &Topics::AddPartitions, growth).results.at(0).error_code, 0);
  Settle();
  const std::vector<BrokerId> before = topic("t")->partitions[6].replicas;
  // Nobody replicates here, so the new replica never catches up.
  const int32_t third = 6 - before[0].value() - before[1].value();
  protocol::AlterPartitionReassignmentsRequest move;
  move.timeout_ms = 5000;
  move.topics.push_back({"t", {{6, {{third}}}}});
  auto& handler = broker().admin.reassignments;
  ASSERT_EQ(Ask(handler, &Reassignments::Alter, move).responses.at(0).partitions.at(0).error_code, 0);
  Settle(absl::Seconds(1));
  EXPECT_EQ(topic("t")->partitions[6].replicas.size(), 3u) << "still under way";
  EXPECT_EQ(topic("t")->partitions[6].state->leader, before[0]);
  move.topics[0].partitions[0].replicas = std::nullopt;
  ASSERT_EQ(Ask(handler, &Reassignments::Alter, move).responses.at(0).partitions.at(0).error_code, 0);
  Settle(absl::Seconds(1));
  EXPECT_EQ(topic("t")->partitions[6].replicas, before);
  EXPECT_EQ(topic("t")->partitions[6].state->isr, before);
}

}  // namespace
}  // namespace synod::broker::handlers
