// Metadata: specification sections 6, 7.2 and 17.
#include "broker/handlers/metadata/metadata.h"

#include <algorithm>

#include "broker/handlers/metadata/metadata_view.h"
#include "broker/replication/lost_leaders.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

using protocol::MetadataRequest;
using protocol::MetadataResponse;

class MetadataTest : public AdminTest {
 protected:
  static MetadataRequest All() { return {}; }
  static std::vector<std::string> NamesOf(const MetadataResponse& response) {
    std::vector<std::string> names;
    for (const auto& topic : response.topics) names.push_back(topic.name.value_or("?"));
    return names;
  }
};

TEST_F(MetadataTest, TellsTheEndpointsOfTheListenerAsked) {
  MetadataResponse response;
  broker().admin.metadata.Handle({.version = 12, .listener = "OUTSIDE"}, All(),
                                 [&](const auto& answer) { response = answer; });
  ASSERT_EQ(response.brokers.size(), 3u);
  EXPECT_EQ(response.brokers[1].node_id, 2);
  EXPECT_EQ(response.brokers[1].host, "public2");
  EXPECT_EQ(response.brokers[1].port, 19092);
  EXPECT_EQ(response.brokers[1].rack, "rack2");
  EXPECT_EQ(response.cluster_id, "abcdefghijklmnopqrstuv");
}

// kafkajs sends administrative requests there, and gives up if it is nobody.
TEST_F(MetadataTest, ControllerIsALiveBroker) {
  EXPECT_EQ(AskMetadata(All()).controller_id, 1) << "none is elected: any does";
  Put("/controller", cluster::EncodeController(BrokerId(3), 0));
  Settle();
  EXPECT_EQ(AskMetadata(All()).controller_id, 3);
  Unregister(3);
  Settle();
  EXPECT_EQ(AskMetadata(All()).controller_id, 1);
}

TEST_F(MetadataTest, ListsAllTopicsOrNoneAsTheVersionSaysIt) {
  MustCreate("a");
  MustCreate("b");
  EXPECT_EQ(NamesOf(AskMetadata(All())), (std::vector<std::string>{"a", "b"}));
  MetadataRequest empty;
  empty.topics.emplace();
  EXPECT_EQ(NamesOf(AskMetadata(empty, 1)), std::vector<std::string>()) << "brokers only";
  EXPECT_EQ(NamesOf(AskMetadata(empty, 0)), (std::vector<std::string>{"a", "b"})) << "kafka-python's probe";
}

TEST_F(MetadataTest, TellsPartitionsWithLeaderEpochAndReplicas) {
  MustCreate("t", 3, 2);
  const auto topic = AskMetadata(Named({"t"})).topics.at(0);
  EXPECT_EQ(topic.error_code, 0);
  EXPECT_EQ(topic.topic_id, broker().image.topic("t")->id);
  ASSERT_EQ(topic.partitions.size(), 3u);
  for (const auto& partition : topic.partitions) {
    EXPECT_EQ(partition.error_code, 0);
    EXPECT_EQ(partition.leader_id, partition.replica_nodes[0]);
    EXPECT_EQ(partition.isr_nodes.size(), 2u);
    EXPECT_GE(partition.leader_epoch, 0);
    EXPECT_TRUE(partition.offline_replicas.empty());
  }
}

TEST_F(MetadataTest, B23OnlyTheReplicasOfAFailedDirectoryAreOffline) {
  MustCreate("t", 2, 3);
  const cluster::TopicInfo topic = *broker().image.topic("t");
  cluster::BrokerInfo follower = *broker().image.broker(topic.partitions[0].replicas[2]);
  follower.disks = {.slow = {{topic.id, {1}}}, .offline = {{topic.id, {0}}}};
  EXPECT_TRUE(AskMetadata(Named({"t"})).topics.at(0).partitions.at(0).offline_replicas.empty());
  Put(cluster::BrokerPath(follower.id), cluster::EncodeBroker(follower, 0));
  Settle();
  const auto answer = AskMetadata(Named({"t"}));
  EXPECT_EQ(answer.brokers.size(), 3u);
  EXPECT_EQ(answer.topics.at(0).partitions.at(0).offline_replicas, std::vector<int32_t>{follower.id.value()});
  EXPECT_TRUE(answer.topics.at(0).partitions.at(1).offline_replicas.empty());
}

TEST_F(MetadataTest, DeadBrokersAreOfflineReplicasAndUnknownToTheOldestClients) {
  MustCreate("t", 1, 3);
  const auto leader = broker().image.topic("t")->partitions[0].replicas[0];
  const auto follower = broker().image.topic("t")->partitions[0].replicas[2].value();
  Unregister(follower);
  Settle();
  auto partition = AskMetadata(Named({"t"})).topics.at(0).partitions.at(0);
  EXPECT_EQ(partition.error_code, 0);
  EXPECT_EQ(partition.offline_replicas, std::vector<int32_t>{follower});
  EXPECT_EQ(partition.replica_nodes.size(), 3u);
  partition = AskMetadata(Named({"t"}), 0).topics.at(0).partitions.at(0);
  EXPECT_EQ(partition.error_code, Code(ErrorCode::kReplicaNotAvailable));
  EXPECT_EQ(partition.leader_id, leader.value());
  EXPECT_EQ(std::count(partition.replica_nodes.begin(), partition.replica_nodes.end(), follower), 0);
  EXPECT_EQ(std::count(partition.isr_nodes.begin(), partition.isr_nodes.end(), follower), 0);
}

TEST_F(MetadataTest, B3ARestartedBrokerLeadsOnlyOnceTheStateSaysSo) {
  MustCreate("t");
  const int32_t leader = broker().image.topic("t")->partitions[0].replicas[0].value();
  Register(leader);  // a new process under the old id
  Settle();
  const auto partition = AskMetadata(Named({"t"})).topics.at(0).partitions.at(0);
  EXPECT_EQ(partition.leader_id, -1);
  EXPECT_EQ(partition.error_code, Code(ErrorCode::kLeaderNotAvailable));
}

TEST_F(MetadataTest, LeaderWithoutTheListenerIsSaidSoToThoseWhoKnowTheError) {
  MustCreate("t", 3, 1);
  for (const int16_t version : {5, 6}) {
    MetadataResponse response;
    broker().admin.metadata.Handle({.version = version, .listener = "ONLY1"}, Named({"t"}),
                                   [&](const auto& answer) { response = answer; });
    EXPECT_EQ(response.brokers.size(), 1u);
    for (const auto& partition : response.topics.at(0).partitions) {
      const bool reachable = partition.replica_nodes[0] == 1;
      const ErrorCode error = version == 5 ? ErrorCode::kLeaderNotAvailable : ErrorCode::kListenerNotFound;
      EXPECT_EQ(partition.error_code, reachable ? 0 : Code(error));
      EXPECT_EQ(partition.leader_id, reachable ? 1 : -1);
    }
  }
}

TEST_F(MetadataTest, UnknownTopicsAreSaidToBeUnlessTheyMayBeCreated) {
  EXPECT_EQ(AskMetadata(Named({"t"})).topics.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(AskMetadata(Named({"a b"}, true)).topics.at(0).error_code, Code(ErrorCode::kInvalidTopicException));
  broker().options.auto_create_topics = false;
  EXPECT_EQ(AskMetadata(Named({"t"}, true)).topics.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  broker().options.auto_create_topics = true;
  EXPECT_EQ(AskMetadata(Named({"__consumer_offsets"}, true)).topics.at(0).error_code,
            Code(ErrorCode::kUnknownTopicOrPartition));
  Settle();
  EXPECT_TRUE(broker().image.topics().empty());
}

TEST_F(MetadataTest, CreatesATopicAndAnswersTheFinishedOne) {
  broker().options.num_partitions = 3;
  broker().options.default_replication_factor = 2;
  const absl::Duration start = loop_.now();
  const auto response = AskMetadata(Named({"t"}, true));
  ASSERT_EQ(response.topics.size(), 1u);
  EXPECT_EQ(response.topics[0].error_code, 0);
  ASSERT_EQ(response.topics[0].partitions.size(), 3u);
  for (const auto& partition : response.topics[0].partitions) {
    EXPECT_EQ(partition.error_code, 0);
    EXPECT_EQ(partition.replica_nodes.size(), 2u);
  }
  EXPECT_LT(loop_.now() - start, absl::Milliseconds(50)) << "woken, not polled";
}

TEST_F(MetadataTest, ATopicThatGetsNoLeadersInTimeIsNotAvailableYet) {
  controller_.SetAway(true);
  const absl::Duration start = loop_.now();
  const auto topic = AskMetadata(Named({"t"}, true)).topics.at(0);
  EXPECT_EQ(topic.error_code, Code(ErrorCode::kLeaderNotAvailable)) << "kafkajs gives up on any other error";
  EXPECT_TRUE(topic.partitions.empty());
  EXPECT_EQ(loop_.now() - start, Metadata::kPatience);
  EXPECT_TRUE(AskMetadata(All()).topics.empty()) << "who asks for all is not told of errors";
}

TEST_F(MetadataTest, ManyWhoAskAtOnceGetTheSameNewTopic) {
  std::vector<TopicId> ids;
  for (int i = 0; i < 30; ++i) {
    broker(1 + i % 3).admin.metadata.Handle({.version = 12, .listener = "PLAINTEXT"}, Named({"t"}, true),
                                            [&](const auto& response) {
                                              EXPECT_EQ(response.topics.at(0).error_code, 0);
                                              ids.push_back(response.topics.at(0).topic_id);
                                            });
  }
  loop_.RunUntil([&] { return ids.size() == 30; });
  EXPECT_EQ(std::count(ids.begin(), ids.end(), broker().image.topic("t")->id), 30);
}

TEST_F(MetadataTest, B9NameInQuarantineIsNotCreatedAutomatically) {
  MustCreate("seen");
  const TopicId seen = broker().image.topic("seen")->id;
  const TopicId reported{{1}};
  ensemble_.Commit({cluster::Write::DeleteTree(cluster::TopicPath("seen"))});
  Put(cluster::QuarantineReportPath(BrokerId(2), reported), cluster::EncodeQuarantineReport({"reported", "dir", {}}));
  Settle();
  for (const std::string name : {"seen", "reported"})
    EXPECT_EQ(AskMetadata(Named({name}, true)).topics.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  ensemble_.Commit({sim::PutTombstone(seen), sim::PutTombstone(reported)});
  Settle();
  for (const std::string name : {"seen", "reported"})
    EXPECT_EQ(AskMetadata(Named({name}, true)).topics.at(0).error_code, 0);
}

TEST_F(MetadataTest, CreationThatCannotBeIsSaid) {
  broker().options.default_replication_factor = 5;
  EXPECT_EQ(AskMetadata(Named({"t"}, true)).topics.at(0).error_code, Code(ErrorCode::kInvalidReplicationFactor));
  broker().options.default_replication_factor = 1;
  broker().options.max_broker_partitions = 0;
  EXPECT_EQ(AskMetadata(Named({"t"}, true)).topics.at(0).error_code, Code(ErrorCode::kPolicyViolation));
}

// Issue 5: a topic deleted and created again never shows old data or epochs.
TEST_F(MetadataTest, OfADeletedTopicNothingOldIsShownAndEpochsGoOn) {
  MustCreate("t");
  const auto before = AskMetadata(Named({"t"})).topics.at(0);
  controller_.SetAway(true);
  Put(cluster::DeleteTopicPath("t"), "");
  Settle();
  EXPECT_EQ(AskMetadata(Named({"t"})).topics.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(AskMetadata(Named({"t"}, true)).topics.at(0).error_code, Code(ErrorCode::kLeaderNotAvailable))
      << "come again";
  EXPECT_TRUE(AskMetadata(All()).topics.empty());
  MetadataRequest by_id;
  by_id.topics.emplace().emplace_back().topic_id = before.topic_id;
  EXPECT_EQ(AskMetadata(by_id).topics.at(0).error_code, Code(ErrorCode::kUnknownTopicId));
  controller_.SetAway(false);
  Settle();
  const auto after = AskMetadata(Named({"t"}, true)).topics.at(0);
  EXPECT_EQ(after.error_code, 0);
  EXPECT_NE(after.topic_id, before.topic_id);
  EXPECT_GT(after.partitions[0].leader_epoch, before.partitions[0].leader_epoch);
}

TEST_F(MetadataTest, SelectsByIdFromVersionTwelveOn) {
  MustCreate("t");
  MetadataRequest request = Named({"ignored"});
  request.topics->emplace_back().topic_id = broker().image.topic("t")->id;
  const auto response = AskMetadata(request);
  ASSERT_EQ(response.topics.size(), 2u);
  EXPECT_EQ(response.topics[0].error_code, Code(ErrorCode::kUnknownTopicId)) << "one id is enough: names say nothing";
  EXPECT_EQ(response.topics[0].name, std::nullopt);
  EXPECT_EQ(response.topics[1].name, "t");
  for (const auto& topic : AskMetadata(request, 11).topics)
    EXPECT_EQ(topic.error_code, Code(ErrorCode::kInvalidRequest));
}

TEST_F(MetadataTest, EverybodyMayDoAllIfAsked) {
  MustCreate("t");
  MetadataRequest request = Named({"t"});
  EXPECT_EQ(AskMetadata(request, 8).topics[0].topic_authorized_operations, INT32_MIN);
  request.include_topic_authorized_operations = true;
  request.include_cluster_authorized_operations = true;
  EXPECT_EQ(AskMetadata(request, 8).topics[0].topic_authorized_operations, kTopicOperations);
  EXPECT_EQ(AskMetadata(request, 8).cluster_authorized_operations, kClusterOperations);
}

TEST_F(MetadataTest, ReusesAResponseOnlyForTheSameRequestAndImage) {
  MustCreate("t");
  const auto host = [this](const char* listener) {
    std::string found;
    broker().admin.metadata.Handle({.version = 12, .listener = listener}, Named({"t"}),
                                   [&](const auto& response) { found = response.brokers.back().host; });
    return found;
  };
  EXPECT_EQ(host("PLAINTEXT"), "host3");
  EXPECT_EQ(host("OUTSIDE"), "public3");
  EXPECT_EQ(host("OUTSIDE"), "public3");
  Unregister(3);
  Settle();
  EXPECT_EQ(host("OUTSIDE"), "public2");
}

// B17. Broker 1 follows broker 2, which leads the topic "lost"; broker 3 leads "fine".
class MetadataFailoverTest : public MetadataTest, public protocol::PeerClient {
 protected:
  MetadataFailoverTest() {
    for (const auto& [name, leader] : {std::pair("lost", 2), std::pair("fine", 3)}) {
      CreateTopicsRequest request = Creation(name, -1, -1);
      request.topics[0].assignments.emplace_back().broker_ids = {leader, 1};
      EXPECT_EQ(Create(request).error_code, 0);
    }
    Settle();
    broker().admin.metadata.SetLostLeaders(&lost_.brokers());
  }
  void Fetch(BrokerId, const protocol::FetchRequest&, absl::Duration, absl::AnyInvocable<void(Answer)> done) override {
    fetched_ = std::move(done);
  }
  void Exchange(BrokerId, Encode, absl::Duration, absl::AnyInvocable<void(const Frame&)>) override {}
  void EndFetch(bool ok) {
    const protocol::FetchResponse response;
    lost_.Fetch(BrokerId(2), {}, absl::Seconds(1), [](const Answer&) {});
    fetched_(ok ? Answer(&response) : Answer(absl::UnavailableError("closed")));
  }
  // The leader in the last topic of the response; 0 until that is sent.
  std::shared_ptr<int32_t> AskLeader(const MetadataRequest& request) {
    auto leader = std::make_shared<int32_t>(0);
    broker().admin.metadata.Handle({.version = 12, .listener = "PLAINTEXT"}, request, [leader](const auto& response) {
      *leader = response.topics.back().partitions.at(0).leader_id;
    });
    return leader;
  }

  absl::AnyInvocable<void(Answer)> fetched_;
  replication::LostLeaders lost_{this, &loop_, [this] { broker().admin.OnImage({}); }};
};

TEST_F(MetadataFailoverTest, B17WaitsForTheSuccessorOfALostLeader) {
  EndFetch(false);
  MetadataRequest by_id = Named({""});
  by_id.topics->front().topic_id = broker().image.topic("lost")->id;
  const std::vector<std::shared_ptr<int32_t>> waiting = {AskLeader(Named({"lost"})), AskLeader(All()),
                                                         AskLeader(by_id)};
  EXPECT_EQ(*AskLeader(Named({"fine"})), 3);
  Unregister(2);
  Settle();
  for (const auto& leader : waiting) EXPECT_EQ(*leader, 0) << "there is no successor yet";
  cluster::PartitionState state = *broker().image.partition({"lost", 0})->state;
  state.leader = BrokerId(1);
  Put(cluster::PartitionStatePath({"lost", 0}), cluster::EncodePartitionState(state));
  Settle();
  for (const auto& leader : waiting) EXPECT_EQ(*leader, 1);
}

TEST_F(MetadataFailoverTest, B17WaitsOnlyUntilTheLeaderAnswersAndOncePerOutage) {
  EndFetch(false);
  const auto recovered = AskLeader(All());
  EXPECT_EQ(*recovered, 0);
  EndFetch(true);
  EXPECT_EQ(*recovered, 2);

  Settle(absl::Seconds(2));
  EndFetch(false);
  Settle(absl::Milliseconds(900));
  const auto late = AskLeader(All());
  EXPECT_EQ(*late, 0);
  Settle(absl::Milliseconds(101));
  EXPECT_EQ(*late, 2);
  EndFetch(false);
  EXPECT_EQ(*AskLeader(All()), 2) << "only this broker may be cut off from it";
}

// Producers choose a partition by the number of all: a part of them would send keys astray.
TEST_F(MetadataTest, NewPartitionsWithoutALeaderAreCounted) {
  MustCreate("t", 2);
  controller_.SetAway(true);
  cluster::TopicInfo more = *broker().image.topic("t");
  more.partitions.emplace_back().replicas = {BrokerId(1)};
  Put(cluster::TopicPath("t"), cluster::EncodeTopic(more));
  Settle();
  const auto topic = AskMetadata(Named({"t"})).topics.at(0);
  ASSERT_EQ(topic.partitions.size(), 3u);
  EXPECT_EQ(topic.partitions[2].error_code, Code(ErrorCode::kLeaderNotAvailable));
  EXPECT_EQ(topic.partitions[2].leader_id, -1);
}

}  // namespace
}  // namespace synod::broker::handlers
