// What clients send when they look at a cluster and change it, byte for byte through the table of handlers:
// specification sections 6 and 23.
#include <string>
#include <string_view>

#include "broker/handlers/dispatch/dispatch.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

class ClientsTest : public AdminTest {
 protected:
  ClientsTest() { broker().admin.Serve(&dispatch_); }

  // Encodes as the client does, and reads the response with the version that it asked in.
  template <typename Request>
  typename Request::Response Send(int16_t version, const Request& request) {
    std::string frame = Number<int16_t>(static_cast<int16_t>(Request::kKey)) + Number(version) +
                        Number<int32_t>(++correlation_id_) + Number<int16_t>(1) + "c";
    const bool flexible = version >= Request::kFlexibleVersion;
    if (flexible) frame.push_back(0);  // no tagged fields
    request.Encode(version, &frame);
    const std::string response = SendFrame(frame);
    const size_t header = 4 + 4 + (flexible ? 1 : 0);  // size, correlation id, tagged fields
    if (response.size() < header) return {};
    EXPECT_EQ(response.substr(4, 4), Number(correlation_id_));
    auto decoded = Request::Response::Decode(std::string_view(response).substr(header), version);
    EXPECT_TRUE(decoded.ok()) << decoded.status().message();
    return decoded.ok() ? *decoded : typename Request::Response();
  }
  std::string SendFrame(const std::string& frame) {
    std::optional<Outcome> answer;
    dispatch_.Handle(frame, {"127.0.0.1", "PLAINTEXT"}, [&](Outcome outcome) { answer = std::move(outcome); });
    EXPECT_TRUE(loop_.RunUntil([&] { return answer.has_value(); }));
    EXPECT_EQ(answer->kind, Outcome::Kind::kSend) << answer->text;
    return answer->text;
  }
  template <typename T>
  static std::string Number(T value) {
    std::string bytes(sizeof value, '\0');
    for (size_t i = 0; i < sizeof value; ++i) bytes[sizeof value - 1 - i] = static_cast<char>(value >> (8 * i));
    return bytes;
  }

  Dispatch dispatch_{&clock_};
  int32_t correlation_id_ = 0;
};

// The request of section 24: version 0, all topics.
TEST_F(ClientsTest, KafkaPythonProbesWithTheOldestMetadata) {
  MustCreate("t");
  using namespace std::string_literals;
  const std::string response = SendFrame("\x00\x03\x00\x00\x00\x00\x00\x02\x00\x01x\x00\x00\x00\x00"s);
  const auto metadata = protocol::MetadataResponse::Decode(std::string_view(response).substr(8), 0);
  ASSERT_TRUE(metadata.ok());
  EXPECT_EQ(metadata->brokers.size(), 3u);
  ASSERT_EQ(metadata->topics.size(), 1u);
  EXPECT_EQ(metadata->topics[0].partitions.size(), 1u);
}

// kcat -P to a topic that does not exist: one question, and the first batch can go.
TEST_F(ClientsTest, KcatProducesToANewTopicAfterOneQuestion) {
  protocol::MetadataRequest request = Named({"new"}, true);
  const auto metadata = Send(4, request);
  ASSERT_EQ(metadata.topics.size(), 1u);
  EXPECT_EQ(metadata.topics[0].error_code, 0);
  ASSERT_EQ(metadata.topics[0].partitions.size(), 1u);
  EXPECT_GE(metadata.topics[0].partitions[0].leader_id, 1);
}

// rd_kafka_CreateTopics, _CreatePartitions, _AlterConfigs, _DescribeConfigs, _DeleteTopics of librdkafka 2.0.2, at its
// versions.
TEST_F(ClientsTest, LibrdkafkaAdministers) {
  CreateTopicsRequest creation = Creation("t", -1, -1, {{"retention.ms", "5000"}});
  EXPECT_EQ(Send(4, creation).topics.at(0).error_code, 0);
  protocol::CreatePartitionsRequest growth;
  growth.topics.push_back({"t", 3, std::nullopt});
  growth.timeout_ms = 30000;
  EXPECT_EQ(Send(0, growth).results.at(0).error_code, 0);
  protocol::AlterConfigsRequest alteration;
  alteration.resources.push_back({2, "t", {{"retention.ms", "6000"}}});
  EXPECT_EQ(Send(0, alteration).responses.at(0).error_code, 0);
  protocol::DescribeConfigsRequest description;
  description.resources.push_back({2, "t", {{"retention.ms"}}});
  const auto described = Send(1, description).results.at(0);
  ASSERT_EQ(described.configs.size(), 1u);
  EXPECT_EQ(described.configs[0].value, "6000");
  EXPECT_EQ(described.configs[0].config_source, 1);
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {"t"};
  deletion.timeout_ms = 30000;
  EXPECT_EQ(Send(1, deletion).responses.at(0).error_code, 0);
}

// KafkaAdminClient: finds the controller by Metadata 1, then CreateTopics 3 and DescribeConfigs 2.
TEST_F(ClientsTest, KafkaPythonAdministers) {
  protocol::MetadataRequest none;
  none.topics.emplace();
  EXPECT_GE(Send(1, none).controller_id, 1);
  EXPECT_EQ(Send(3, Creation("t", 2, 2)).topics.at(0).error_code, 0);
  protocol::DescribeConfigsRequest description;
  description.resources.push_back({2, "t", std::nullopt});
  EXPECT_GT(Send(2, description).results.at(0).configs.size(), 20u);
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {"t"};
  deletion.timeout_ms = 30000;
  EXPECT_EQ(Send(3, deletion).responses.at(0).error_code, 0);
}

// admin.createTopics with waitForLeaders asks Metadata 6 at once, and gives up on any error but LEADER_NOT_AVAILABLE.
TEST_F(ClientsTest, KafkajsCreatesAndSeesTheLeaders) {
  CreateTopicsRequest creation = Creation("t", -1, -1);
  creation.timeout_ms = 5000;
  EXPECT_EQ(Send(3, creation).topics.at(0).error_code, 0);
  const auto topic = Send(6, Named({"t"}, true)).topics.at(0);
  EXPECT_EQ(topic.error_code, 0);
  for (const auto& partition : topic.partitions) EXPECT_EQ(partition.error_code, 0);
  protocol::CreatePartitionsRequest growth;
  growth.topics.push_back({"t", 2, std::nullopt});
  growth.timeout_ms = 5000;
  EXPECT_EQ(Send(1, growth).results.at(0).error_code, 0);
}

// kafka-topics --create, --describe, --delete; kafka-configs; kafka-reassign-partitions; kafka-leader-election.
TEST_F(ClientsTest, JavaToolsAdminister) {
  const auto created = Send(7, Creation("t", 2, 3)).topics.at(0);
  EXPECT_EQ(created.error_code, 0);
  EXPECT_FALSE(created.topic_id.empty());
  EXPECT_EQ(created.num_partitions, 2);
  EXPECT_GT(created.configs.value().size(), 20u);

  protocol::MetadataRequest by_name = Named({"t"});
  by_name.include_topic_authorized_operations = true;
  EXPECT_EQ(Send(12, by_name).topics.at(0).topic_id, created.topic_id);
  protocol::DescribeConfigsRequest description;
  description.resources.push_back({2, "t", std::nullopt});
  description.include_documentation = true;
  EXPECT_NE(Send(4, description).results.at(0).configs.at(0).documentation.value_or(""), "");
  EXPECT_TRUE(Send(0, protocol::ListPartitionReassignmentsRequest()).topics.empty());

  protocol::IncrementalAlterConfigsRequest change;
  change.resources.push_back({2, "t", {{"retention.ms", 0, "1000"}}});
  EXPECT_EQ(Send(1, change).responses.at(0).error_code, 0);
  protocol::AlterPartitionReassignmentsRequest move;
  move.topics.push_back({"t", {{0, {{1}}}}});
  EXPECT_EQ(Send(0, move).responses.at(0).partitions.at(0).error_code, 0);
  EXPECT_EQ(Send(0, protocol::ListPartitionReassignmentsRequest()).topics.size(), 1u);
  EXPECT_EQ(Send(2, protocol::ElectLeadersRequest()).error_code, 0);
  const auto cluster = Send(1, protocol::DescribeClusterRequest());
  EXPECT_EQ(cluster.brokers.size(), 3u);
  EXPECT_EQ(cluster.cluster_id, "abcdefghijklmnopqrstuv");
  protocol::DescribeClusterRequest controllers;
  controllers.endpoint_type = 2;
  EXPECT_EQ(Send(1, controllers).error_code, Code(ErrorCode::kMismatchedEndpointType));

  protocol::DeleteTopicsRequest deletion;
  deletion.topics.push_back({"t", {}});
  deletion.timeout_ms = 30000;
  EXPECT_EQ(Send(6, deletion).responses.at(0).error_code, 0);
}

// Every announced version has an answer that its reader understands.
TEST_F(ClientsTest, EveryVersionIsAnswered) {
  const auto all = [this]<typename Request>(const Request& request) {
    for (int16_t version = Request::kMinVersion; version <= Request::kMaxVersion; ++version) {
      SCOPED_TRACE(std::string(Request::kName) + " " + std::to_string(version));
      Send(version, request);
    }
  };
  MustCreate("t");
  all(Named({"t"}));
  all(Creation("t"));
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {"none"};
  all(deletion);
  protocol::CreatePartitionsRequest growth;
  growth.topics.push_back({"t", 1, std::nullopt});
  all(growth);
  protocol::DescribeConfigsRequest description;
  description.resources.push_back({2, "t", std::nullopt});
  all(description);
  all(protocol::AlterConfigsRequest());
  all(protocol::IncrementalAlterConfigsRequest());
  all(protocol::ElectLeadersRequest());
  all(protocol::DescribeClusterRequest());
}

}  // namespace
}  // namespace synod::broker::handlers
