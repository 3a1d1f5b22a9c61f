// DescribeTopicPartitions, UnregisterBroker, and what newer versions add to the requests about the cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/handlers/dispatch/dispatch.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

class ClusterRequestsTest : public AdminTest {
 protected:
  using Paging = protocol::DescribeTopicPartitionsRequest;

  template <typename Request>
  typename Request::Response Send(const Request& request) {
    Dispatch dispatch(&clock_);
    broker().admin.Serve(&dispatch);
    std::string frame;
    protocol::AppendRequest(request, Request::kMaxVersion, 1, "client", &frame);
    std::string answer;
    dispatch.Handle(std::string_view(frame).substr(protocol::kFrameSizeBytes), {"127.0.0.1", "PLAINTEXT"},
                    [&](const Outcome& outcome) { answer = outcome.text.substr(protocol::kFrameSizeBytes); });
    EXPECT_TRUE(loop_.RunUntil([&] { return !answer.empty(); }));
    Settle();
    return protocol::DecodeResponse<typename Request::Response>(answer, Request::kMaxVersion).value();
  }
  // Each page as "a01 b!3 >c": topics with their partitions or error, and the topic of the cursor.
  std::vector<std::string> Pages(Paging request) {
    std::vector<std::string> pages;
    while (pages.size() < 10) {
      const auto page = Send(request);
      std::string& text = pages.emplace_back();
      for (const auto& topic : page.topics) {
        absl::StrAppend(&text, text.empty() ? "" : " ", *topic.name);
        if (topic.error_code != 0) absl::StrAppend(&text, "!", topic.error_code);
        for (const auto& partition : topic.partitions) absl::StrAppend(&text, partition.partition_index);
      }
      if (!page.next_cursor) break;
      absl::StrAppend(&text, " >", page.next_cursor->topic_name);
      request.cursor = Paging::Cursor{page.next_cursor->topic_name, page.next_cursor->partition_index};
    }
    return pages;
  }
  ErrorCode Retire(int32_t id) {
    return static_cast<ErrorCode>(Send(protocol::UnregisterBrokerRequest{id}).error_code);
  }
};

TEST_F(ClusterRequestsTest, PagesHaveEveryPartitionOnce) {
  for (const char* name : {"a", "b", "c"}) MustCreate(name, 3);
  EXPECT_THAT(Pages({{}, 2}), ::testing::ElementsAre("a01 >a", "a2 b0 >b", "b12 >c", "c01 >c", "c2"));
  EXPECT_THAT(Pages({{{"c"}, {"absent"}, {"a"}, {"c"}}, 3}), ::testing::ElementsAre("a012 >absent", "absent!3 c012"));
  EXPECT_THAT(Pages({{}, 3, Paging::Cursor{"b", 99}}), ::testing::ElementsAre("b c012"));
  EXPECT_THAT(Pages({{{"a"}}, 3, Paging::Cursor{"b", 0}}), ::testing::ElementsAre("a!42"));
}

TEST_F(ClusterRequestsTest, PagesAndCursorsOmitHiddenTopics) {
  for (const char* name : {"a", "b", "c"}) MustCreate(name, 2);
  for (const std::string name : {"a", "c"}) {
    Put("/kafka-acl/Topic/" + name,
        R"({"version":1,"acls":[{"principal":"User:*","permissionType":"Allow","operation":"Describe","host":"*"}]})");
  }
  Settle();
  broker().options.authorizer = true;
  EXPECT_THAT(Pages({{}, 2}), ::testing::ElementsAre("a01 >c", "c01"));
  EXPECT_THAT(Pages({{{"b"}}, 2}), ::testing::ElementsAre("b!29"));
  EXPECT_THAT(Pages({{{"b"}, {"c"}}, 2, Paging::Cursor{"b", 1}}), ::testing::ElementsAre("c01 b!29"));
}

TEST_F(ClusterRequestsTest, OnlyAStoppedBrokerWithoutReplicasIsUnregistered) {
  MustCreate("t", 1, 3);
  for (const int32_t id : {3, 4}) Put(cluster::KnownBrokerPath(BrokerId(id)), cluster::EncodeKnownBroker({"r"}));
  Register(4);
  EXPECT_EQ(Retire(4), ErrorCode::kInvalidRequest);
  for (const int32_t id : {3, 4}) Unregister(id);
  EXPECT_EQ(Retire(3), ErrorCode::kInvalidRequest);
  EXPECT_EQ(Retire(4), ErrorCode::kNone);
  EXPECT_EQ(Retire(4), ErrorCode::kBrokerIdNotRegistered);
  EXPECT_EQ(Send(protocol::DescribeClusterRequest{}).brokers.size(), 2u);
  EXPECT_EQ(Send(protocol::DescribeClusterRequest{.include_fenced_brokers = true}).brokers.back(),
            (protocol::DescribeClusterResponse::Brokers{3, "", -1, "r", true}));
}

TEST_F(ClusterRequestsTest, AReassignmentCanForbidAnotherReplicationFactor) {
  MustCreate("t");
  protocol::AlterPartitionReassignmentsRequest request{.topics = {{"t", {{0, std::vector{1, 2}}}}},
                                                       .allow_replication_factor_change = false};
  EXPECT_EQ(Send(request).responses.at(0).partitions.at(0).error_code, Code(ErrorCode::kInvalidReplicationFactor));
  request.topics[0].partitions[0].replicas->pop_back();
  EXPECT_FALSE(Send(request).HasError());
}

TEST_F(ClusterRequestsTest, AClientThatExpectsAnotherBrokerMustBootstrapAgain) {
  using Request = protocol::ApiVersionsRequest;
  const std::string id = broker().image.cluster_id();
  EXPECT_FALSE(Send(Request{"c", "1", id, 1}).HasError());
  EXPECT_EQ(Send(Request{"c", "1", id, 2}).error_code, Code(ErrorCode::kRebootstrapRequired));
  EXPECT_EQ(Send(Request{"c", "1", "another", 1}).error_code, Code(ErrorCode::kRebootstrapRequired));
  EXPECT_EQ(Send(Request{"c", "1", id}).error_code, Code(ErrorCode::kInvalidRequest));
}

}  // namespace
}  // namespace synod::broker::handlers
