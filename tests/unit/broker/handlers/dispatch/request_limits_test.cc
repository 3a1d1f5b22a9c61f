#include "broker/handlers/dispatch/request_limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::handlers {
namespace {

class RequestLimitsTest : public ::testing::Test {
 protected:
  // The handler answers with an empty response. nullopt: the connection is closed.
  template <typename Request>
  std::optional<typename Request::Response> Send(Request request) {
    using Response = typename Request::Response;
    std::optional<Response> answer;
    auto handler = [](const RequestInfo&, const Request&, Respond<Response> respond) { respond({}); };
    const RequestInfo info{.version = Request::kMaxVersion};
    Call<Request> call = {{Request::kKey, Request::kName, info},
                          request,
                          [&answer](const Response& response) { answer = response; },
                          HandlerRef<Request>::To(&handler)};
    MakeRequestLimits(&image_, {[this] { return groups_; }, [this] { return ids_; }}, nullptr)->Pass(&call);
    return answer;
  }
  template <typename Request>
  bool Passes(const Request& request) {
    return !Send(request).value().HasError();
  }

  void AddTopic(size_t partitions) {
    const cluster::TopicInfo topic{.id = {{1}}, .partitions = {partitions, {.replicas = {BrokerId(1)}}}};
    image_.Apply({{cluster::TopicPath("t"), cluster::EncodeTopic(topic)}}, 0);
  }
  static protocol::OffsetFetchRequest AskOffsets(size_t groups, size_t partitions) {
    protocol::OffsetFetchRequest::Groups::Topics topic{"t", std::vector<int32_t>(partitions)};
    std::iota(topic.partition_indexes.begin(), topic.partition_indexes.end(), 0);
    protocol::OffsetFetchRequest request;
    for (size_t i = 0; i < groups; ++i)
      request.groups.push_back({.group_id = std::to_string(i), .topics = std::vector{topic}});
    return request;
  }

  const std::vector<std::string> names_ = std::vector<std::string>(60'000, std::string(100, 'n'));
  cluster::ClusterImage image_;
  CoordinatedCount groups_;
  CoordinatedCount ids_;
};

TEST_F(RequestLimitsTest, EachGroupMayBeAskedAboutEachPartition) {
  AddTopic(200);
  const auto refused = Send(AskOffsets(300, 200)).value().groups;
  ASSERT_EQ(refused.size(), 300);
  EXPECT_EQ(refused.back().group_id, "299");
  EXPECT_EQ(refused.back().error_code, Code(ErrorCode::kInvalidRequest));
  groups_.names = 300;
  EXPECT_TRUE(Passes(AskOffsets(300, 200)));
  EXPECT_FALSE(Passes(AskOffsets(52'000, 0))) << "the room for partitions is not for groups";
}

TEST_F(RequestLimitsTest, OnlyCommittedOffsetsRaiseTheLimitBeyondAMillion) {
  AddTopic(1000);
  groups_.names = 1100;
  EXPECT_FALSE(Passes(AskOffsets(1100, 1000)));
  groups_ = {};
  for (int i = 0; i < 1100; ++i) groups_.Add("g", 1000);
  EXPECT_TRUE(Passes(AskOffsets(1100, 1000)));
}

TEST_F(RequestLimitsTest, GroupsAndIdsRaiseOnlyTheLimitsOfTheirApis) {
  const auto passing = [this] {
    return std::vector{
        Passes(protocol::FindCoordinatorRequest{.coordinator_keys = names_}),
        Passes(protocol::DescribeGroupsRequest{names_}), Passes(protocol::ConsumerGroupDescribeRequest{names_}),
        Passes(protocol::DeleteGroupsRequest{names_}), Passes(protocol::DescribeTransactionsRequest{names_})};
  };
  EXPECT_THAT(passing(), ::testing::Each(false));
  groups_.slots = 1;  // the other brokers have the rest
  for (size_t i = 0; i < names_.size() / cluster::kGroupSlots; ++i) groups_.Add(names_[i], 0);
  EXPECT_THAT(passing(), ::testing::ElementsAre(true, true, true, true, false));
  std::swap(groups_, ids_);
  EXPECT_THAT(passing(), ::testing::ElementsAre(true, false, false, false, true));
}

TEST_F(RequestLimitsTest, TheErrorIsRetriableWhileTheGroupsAreUnknown) {
  for (const CoordinatedCount& count : {CoordinatedCount{.slots = 0}, CoordinatedCount{.loaded = false}}) {
    groups_ = count;
    EXPECT_EQ(Send(AskOffsets(300, 200)).value().groups.at(0).error_code, Code(ErrorCode::kCoordinatorNotAvailable));
  }
}

TEST_F(RequestLimitsTest, UsersAndSettingsRaiseTheLimits) {
  protocol::DescribeUserScramCredentialsRequest users;
  users.users.emplace(kSpareAmounts.entries + 1);
  protocol::AlterClientQuotasRequest quotas;
  quotas.entries.resize(kSpareAmounts.resources + 1);
  EXPECT_FALSE(Passes(users) || Passes(quotas));
  image_.Apply({{cluster::ClientConfigPath("users/u"), cluster::EncodeConfig({{"producer_byte_rate", "1"}})}}, 0);
  EXPECT_TRUE(Passes(users) && Passes(quotas));

  protocol::DescribeConfigsRequest keys;
  keys.resources.emplace_back().configuration_keys.emplace(kSpareAmounts.entries + 40);
  EXPECT_FALSE(Passes(keys));
  AddTopic(1);
  EXPECT_TRUE(Passes(keys));
}

TEST_F(RequestLimitsTest, WritesToADeletedTopicDoNotFailAProduce) {
  protocol::ProduceRequest request;
  request.topic_data.push_back({"t"});
  request.topic_data[0].partition_data.resize(2000);
  EXPECT_TRUE(Passes(request));
  AddTopic(1);
  EXPECT_FALSE(Passes(request));
}

TEST_F(RequestLimitsTest, ARefusalHasABoundedSize) {
  protocol::DescribeProducersRequest request;
  request.topics.push_back({"t", std::vector<int32_t>(249'999, 7)});
  const auto refused = Send(request).value().topics.at(0).partitions;
  ASSERT_EQ(refused.size(), 249'999);
  EXPECT_THAT(refused.front().error_message.value(),
              ::testing::HasSubstr("250000 array entries, and the limit is 50000"));
  EXPECT_EQ(refused.back().partition_index, 7);
  EXPECT_EQ(refused.back().error_code, Code(ErrorCode::kInvalidRequest));
  EXPECT_FALSE(refused.back().error_message.has_value());
  request.topics[0].partition_indexes.push_back(7);
  EXPECT_FALSE(Send(request).has_value());
}

}  // namespace
}  // namespace synod::broker::handlers
