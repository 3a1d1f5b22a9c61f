// CreateTopics, DeleteTopics and CreatePartitions: specification section 8.2.
#include "broker/handlers/admin/topics/topics.h"

#include <set>

#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/topic_plan.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

using protocol::CreatePartitionsRequest;
using protocol::DeleteTopicsRequest;

class TopicsTest : public AdminTest {
 protected:
  protocol::DeleteTopicsResponse::Responses Delete(const std::string& name, int32_t at = 1, int32_t timeout_ms = 30000,
                                                   int16_t version = 6) {
    DeleteTopicsRequest request;
    if (version >= 6) {
      request.topics.emplace_back().name = name;
    } else {
      request.topic_names = {name};
    }
    request.timeout_ms = timeout_ms;
    return Ask(broker(at).admin.topics, &Topics::Delete, request, version).responses.at(0);
  }
  protocol::CreatePartitionsResponse::Results Grow(const std::string& name, int32_t count, bool validate_only = false,
                                                   std::optional<std::vector<std::vector<int32_t>>> places = {}) {
    CreatePartitionsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.count = count;
    if (places) {
      topic.assignments.emplace();
      for (const auto& ids : *places) topic.assignments->push_back({ids});
    }
    request.timeout_ms = 30000;
    request.validate_only = validate_only;
    return Ask(broker().admin.topics, &Topics::AddPartitions, request).results.at(0);
  }
  static CreateTopicsRequest Placed(const std::vector<std::pair<int32_t, std::vector<int32_t>>>& places) {
    CreateTopicsRequest request = Creation("t", -1, -1);
    for (const auto& [partition, ids] : places) request.topics[0].assignments.push_back({partition, ids});
    return request;
  }
  const cluster::TopicInfo* topic(const std::string& name) { return broker().image.topic(name); }
};

TEST_F(TopicsTest, OfflineBrokerGetsReplicasOnlyIfTheRunningOnesAreTooFew) {
  Put(cluster::KnownBrokerPath(BrokerId(3)), cluster::EncodeKnownBroker({"rack3"}));
  Unregister(3);
  Settle();
  MustCreate("two", 4, 2);
  for (const auto& partition : topic("two")->partitions) EXPECT_FALSE(Contains(partition.replicas, BrokerId(3)));
  MustCreate("three", 4, 3);
  EXPECT_EQ(Grow("three", 6).error_code, 0);
  for (const auto& partition : topic("three")->partitions) EXPECT_EQ(partition.replicas.at(2), BrokerId(3));
  EXPECT_EQ(Create(Creation("four", 1, 4)).error_code, Code(ErrorCode::kInvalidReplicationFactor));
  EXPECT_EQ(Create(Placed({{0, {3}}})).error_code, Code(ErrorCode::kInvalidReplicaAssignment)) << "nobody could lead";
  EXPECT_EQ(Create(Placed({{0, {3, 1}}})).error_code, 0);
}

TEST_F(TopicsTest, OfflineBrokerOfAnOlderReleaseIsKnownByItsReplicas) {
  MustCreate("before", 1, 3);
  Unregister(3);
  Settle();
  MustCreate("t", 1, 3);
}

TEST_F(TopicsTest, CreatedTopicIsAnsweredOnceItIsLed) {
  const auto created = Create(Creation("orders", 6, 3));
  EXPECT_EQ(created.error_code, 0);
  EXPECT_EQ(created.num_partitions, 6);
  EXPECT_EQ(created.replication_factor, 3);
  ASSERT_NE(topic("orders"), nullptr);
  EXPECT_EQ(created.topic_id, topic("orders")->id);
  EXPECT_TRUE(IsLed(broker().image, *topic("orders")));
  std::set<BrokerId> leaders;
  for (const auto& partition : topic("orders")->partitions) leaders.insert(partition.replicas.front());
  EXPECT_EQ(leaders.size(), 3u) << "spread over the brokers";
}

TEST_F(TopicsTest, CountsOfMinusOneAreTheBrokersDefaults) {
  broker().options.num_partitions = 4;
  broker().options.default_replication_factor = 2;
  const auto created = Create(Creation("t", -1, -1));
  EXPECT_EQ(created.num_partitions, 4);
  EXPECT_EQ(created.replication_factor, 2);
}

TEST_F(TopicsTest, ErrorsOfCreation) {
  MustCreate("there");
  MustCreate("with.dot");
  const auto error = [this](const CreateTopicsRequest& request) {
    const auto created = Create(request);
    EXPECT_NE(created.error_message.value_or(""), "") << "people need words";
    return static_cast<ErrorCode>(created.error_code);
  };
  EXPECT_EQ(error(Creation("there")), ErrorCode::kTopicAlreadyExists);
  EXPECT_EQ(error(Creation("with_dot")), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(error(Creation("a b")), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(error(Creation("..")), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(error(Creation("")), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(error(Creation(std::string(250, 'a'))), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(error(Creation("t", 0)), ErrorCode::kInvalidPartitions);
  EXPECT_EQ(error(Creation("t", -2)), ErrorCode::kInvalidPartitions);
  EXPECT_EQ(error(Creation("t", 1, 0)), ErrorCode::kInvalidReplicationFactor);
  EXPECT_EQ(error(Creation("t", 1, 4)), ErrorCode::kInvalidReplicationFactor);
  EXPECT_EQ(error(Creation("t", 1, 1, {{"no.such", "1"}})), ErrorCode::kInvalidConfig);
  EXPECT_EQ(error(Creation("t", 1, 1, {{"retention.ms", "a week"}})), ErrorCode::kInvalidConfig);
  CreateTopicsRequest null_value = Creation("t");
  null_value.topics[0].configs.push_back({"retention.ms", std::nullopt});
  EXPECT_EQ(error(null_value), ErrorCode::kInvalidConfig);
  CreateTopicsRequest twice = Creation("t");
  twice.topics.push_back(twice.topics[0]);
  EXPECT_EQ(error(twice), ErrorCode::kInvalidRequest);
  EXPECT_EQ(topic("t"), nullptr);
}

TEST_F(TopicsTest, ErrorsOfAssignments) {
  const auto error = [this](const CreateTopicsRequest& request) {
    return static_cast<ErrorCode>(Create(request).error_code);
  };
  EXPECT_EQ(error(Placed({{0, {1, 2}}, {1, {2}}})), ErrorCode::kInvalidReplicaAssignment) << "unequal";
  EXPECT_EQ(error(Placed({{0, {1, 1}}})), ErrorCode::kInvalidReplicaAssignment) << "twice the same broker";
  EXPECT_EQ(error(Placed({{0, {}}})), ErrorCode::kInvalidReplicaAssignment) << "no replica";
  EXPECT_EQ(error(Placed({{0, {9}}})), ErrorCode::kInvalidReplicaAssignment) << "no such broker";
  EXPECT_EQ(error(Placed({{1, {1}}, {2, {1}}})), ErrorCode::kInvalidReplicaAssignment) << "not from 0";
  EXPECT_EQ(error(Placed({{0, {1}}, {0, {2}}})), ErrorCode::kInvalidReplicaAssignment) << "one partition twice";
  CreateTopicsRequest both = Placed({{0, {1}}});
  both.topics[0].num_partitions = 1;
  EXPECT_EQ(error(both), ErrorCode::kInvalidRequest);
  ASSERT_EQ(error(Placed({{1, {3, 1}}, {0, {2, 3}}})), ErrorCode::kNone);
  EXPECT_EQ(topic("t")->partitions[0].replicas, (std::vector<BrokerId>{BrokerId(2), BrokerId(3)}));
  EXPECT_EQ(topic("t")->partitions[1].replicas, (std::vector<BrokerId>{BrokerId(3), BrokerId(1)}));
}

// docs/internals/regressions.md, row 16 of the brokers.
TEST_F(TopicsTest, CreationBeyondWhatBrokersCarryIsAPolicyViolation) {
  broker().options.max_broker_partitions = 10;  // 30 replicas in all
  MustCreate("a", 8, 3);
  EXPECT_EQ(Create(Creation("b", 3, 3)).error_code, Code(ErrorCode::kPolicyViolation));
  EXPECT_EQ(Grow("a", 11).error_code, Code(ErrorCode::kPolicyViolation));
  EXPECT_EQ(Create(Creation("b", 2, 3)).error_code, 0);
  CreateTopicsRequest two = Creation("c", 1, 1);
  EXPECT_EQ(Create(two).error_code, Code(ErrorCode::kPolicyViolation));
  broker().options.max_broker_partitions = 1000000;
  EXPECT_EQ(Create(Creation("c", 100000, 1)).error_code, Code(ErrorCode::kPolicyViolation))
      << "more than one znode holds";
}

TEST_F(TopicsTest, ValidateOnlyChangesNothing) {
  CreateTopicsRequest request = Creation("t", 2, 2);
  request.validate_only = true;
  const auto created = Create(request);
  EXPECT_EQ(created.error_code, 0);
  EXPECT_EQ(created.num_partitions, 2);
  EXPECT_TRUE(created.topic_id.empty());
  Settle();
  EXPECT_EQ(topic("t"), nullptr);
}

TEST_F(TopicsTest, WithoutAControllerTheTimeoutAnswersAndTheTopicStillComes) {
  controller_.SetAway(true);
  CreateTopicsRequest request = Creation("t");
  request.timeout_ms = 400;
  const absl::Duration start = loop_.now();
  EXPECT_EQ(Create(request).error_code, Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(loop_.now() - start, absl::Milliseconds(400));
  controller_.SetAway(false);
  Settle();
  EXPECT_TRUE(IsLed(broker().image, *topic("t")));
}

// librdkafka's operation timeout is 0 by default, and hides the error.
TEST_F(TopicsTest, TimeoutZeroBeginsAndAnswersAtOnce) {
  CreateTopicsRequest request = Creation("t");
  request.timeout_ms = 0;
  const absl::Duration start = loop_.now();
  EXPECT_EQ(Create(request).error_code, Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(loop_.now(), start);
  Settle();
  EXPECT_NE(topic("t"), nullptr);
}

TEST_F(TopicsTest, OfTwoBrokersThatCreateATopicAtOnceOneDoes) {
  std::vector<int16_t> codes;
  std::vector<TopicId> ids;
  for (const int32_t id : {1, 2}) {
    broker(id).admin.topics.Create({.version = 7}, Creation("t", id),
                                   [&](const protocol::CreateTopicsResponse& response) {
                                     codes.push_back(response.topics[0].error_code);
                                     if (codes.back() == 0) ids.push_back(response.topics[0].topic_id);
                                   });
  }
  loop_.RunUntil([&] { return codes.size() == 2; });
  std::sort(codes.begin(), codes.end());
  EXPECT_EQ(codes, (std::vector<int16_t>{0, Code(ErrorCode::kTopicAlreadyExists)}));
  ASSERT_EQ(ids.size(), 1u);
  EXPECT_EQ(topic("t")->id, ids[0]);
}

TEST_F(TopicsTest, AnUnreachableEnsembleIsAnErrorToTryAgainAfter) {
  broker().store->refuse_one_in = 1;
  EXPECT_EQ(Create(Creation("t")).error_code, Code(ErrorCode::kRequestTimedOut));
  broker().store->refuse_one_in = 0;
  MustCreate("t");
  broker().store->refuse_one_in = 1;
  EXPECT_EQ(Delete("t").error_code, Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(Grow("t", 2).error_code, Code(ErrorCode::kRequestTimedOut));
}

TEST_F(TopicsTest, DeletedTopicIsAnsweredOnceItIsGone) {
  MustCreate("t");
  const TopicId id = topic("t")->id;
  const auto deleted = Delete("t");
  EXPECT_EQ(deleted.error_code, 0);
  EXPECT_EQ(deleted.topic_id, id);
  EXPECT_EQ(topic("t"), nullptr);
  EXPECT_EQ(Create(Creation("t")).error_code, 0) << "its name is free";
  EXPECT_NE(topic("t")->id, id);
  EXPECT_EQ(Delete("t", 1, 30000, 1).error_code, 0) << "by the older version of the request";
}

TEST_F(TopicsTest, DeletesByIdOnlyThatTopic) {
  MustCreate("t");
  const TopicId old_id = topic("t")->id;
  ASSERT_EQ(Delete("t").error_code, 0);
  MustCreate("t");
  DeleteTopicsRequest request;
  request.timeout_ms = 1000;
  request.topics.emplace_back().topic_id = old_id;
  auto& handler = broker().admin.topics;
  EXPECT_EQ(Ask(handler, &Topics::Delete, request).responses.at(0).error_code, Code(ErrorCode::kUnknownTopicId));
  request.topics[0].topic_id = topic("t")->id;
  const auto deleted = Ask(handler, &Topics::Delete, request).responses.at(0);
  EXPECT_EQ(deleted.error_code, 0);
  EXPECT_EQ(deleted.name, "t");
}

// The image says that the old topic is still there; deleting it by its id must not hit the one created since.
TEST_F(TopicsTest, AStaleImageDeletesNothingThatItDoesNotMean) {
  MustCreate("first");
  ASSERT_EQ(Delete("first").error_code, 0);  // from now on there is an epoch floor
  MustCreate("t");
  broker(2).store->HoldImage(true);
  DeleteTopicsRequest request;
  request.timeout_ms = 5000;
  request.topics.emplace_back().topic_id = topic("t")->id;
  ASSERT_EQ(Delete("t").error_code, 0);
  MustCreate("t");
  std::optional<int16_t> code;
  broker(2).admin.topics.Delete({.version = 6}, request,
                                [&](const auto& response) { code = response.responses[0].error_code; });
  Settle();
  broker(2).store->HoldImage(false);
  loop_.RunUntil([&] { return code.has_value(); });
  EXPECT_EQ(code, Code(ErrorCode::kUnknownTopicId));
  EXPECT_NE(topic("t"), nullptr);
}

TEST_F(TopicsTest, ErrorsOfDeletion) {
  EXPECT_EQ(Delete("none").error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(Delete("no/name").error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  DeleteTopicsRequest neither;
  neither.topics.emplace_back();
  EXPECT_EQ(Ask(broker().admin.topics, &Topics::Delete, neither).responses.at(0).error_code,
            Code(ErrorCode::kInvalidRequest));
  MustCreate("t");
  broker().options.delete_topics = false;
  EXPECT_EQ(Delete("t").error_code, Code(ErrorCode::kTopicDeletionDisabled));
  EXPECT_EQ(Delete("t", 1, 1000, 1).error_code, Code(ErrorCode::kInvalidRequest))
      << "an old client knows no such error";
  broker().options.delete_topics = true;
  controller_.SetAway(true);
  EXPECT_EQ(Delete("t", 1, 100).error_code, Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(Create(Creation("t")).error_code, Code(ErrorCode::kTopicAlreadyExists)) << "still being deleted";
  EXPECT_EQ(Delete("t", 2, 100).error_code, Code(ErrorCode::kRequestTimedOut))
      << "who asks again waits for the same end";
}

TEST_F(TopicsTest, TopicIsKnownToAllBrokersThatAreAskedToChangeIt) {
  broker(2).store->HoldImage(true);
  MustCreate("t");
  std::optional<int16_t> code;
  DeleteTopicsRequest request;
  request.topics.emplace_back().name = "t";
  request.timeout_ms = 5000;
  broker(2).admin.topics.Delete({.version = 6}, request,
                                [&](const auto& response) { code = response.responses[0].error_code; });
  Settle();
  EXPECT_EQ(code, std::nullopt) << "the ensemble has it, so the image is about to";
  broker(2).store->HoldImage(false);
  loop_.RunUntil([&] { return code.has_value(); });
  EXPECT_EQ(code, 0);
}

TEST_F(TopicsTest, PartitionsAreAddedBehindThoseThatThereAre) {
  MustCreate("t", 2, 2);
  const auto before = topic("t")->partitions;
  EXPECT_EQ(Grow("t", 5, true).error_code, 0);
  EXPECT_EQ(topic("t")->partitions.size(), 2u) << "only asked whether it could be";
  EXPECT_EQ(Grow("t", 5).error_code, 0);
  ASSERT_EQ(topic("t")->partitions.size(), 5u);
  EXPECT_EQ(topic("t")->partitions[0], before[0]);
  EXPECT_EQ(topic("t")->partitions[4].replicas.size(), 2u);
  EXPECT_TRUE(IsLed(broker().image, *topic("t")));
  EXPECT_EQ(Grow("t", 6, false, {{{3, 1}}}).error_code, 0);
  EXPECT_EQ(topic("t")->partitions[5].replicas, (std::vector<BrokerId>{BrokerId(3), BrokerId(1)}));
}

TEST_F(TopicsTest, TheFirstLeaderEpochOfCreatedAndAddedPartitionsIsRecorded) {
  MustCreate("old", 2);
  MustCreate("scratch");
  ASSERT_EQ(Delete("scratch").error_code, 0);
  MustCreate("new", 2);
  ASSERT_EQ(Grow("old", 4).error_code, 0);
  const LeaderEpoch floor = broker().image.epoch_floor();
  ASSERT_GT(floor, LeaderEpoch(0));
  EXPECT_EQ(topic("new")->FirstEpoch(0), floor);
  EXPECT_EQ(topic("old")->FirstEpoch(1), LeaderEpoch(0));
  EXPECT_EQ(topic("old")->FirstEpoch(2), floor);
  EXPECT_EQ(topic("old")->FirstEpoch(3), floor);
}

TEST_F(TopicsTest, LinkedAndRestoredTopicsHaveNoFirstLeaderEpoch) {
  TopicPlan plan;
  plan.name = "t";
  plan.topic.partitions.push_back({{BrokerId(1)}});
  plan.topic.first_epochs[0] = LeaderEpoch(5);
  plan.linked.emplace();
  const cluster::Write assignment = CreationOf(plan).at(1);
  ASSERT_EQ(assignment.path, cluster::TopicPath("t"));
  EXPECT_TRUE(cluster::DecodeAssignment(assignment.data)->first_epochs.empty());
}

TEST_F(TopicsTest, ErrorsOfMorePartitions) {
  MustCreate("t", 2, 2);
  EXPECT_EQ(Grow("none", 2).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(Grow("t", 2).error_code, Code(ErrorCode::kInvalidPartitions));
  EXPECT_EQ(Grow("t", 1).error_code, Code(ErrorCode::kInvalidPartitions));
  EXPECT_EQ(Grow("t", 4, false, {{{1, 2}}}).error_code, Code(ErrorCode::kInvalidReplicaAssignment))
      << "places for one of two";
  EXPECT_EQ(Grow("t", 3, false, {{{1}}}).error_code, Code(ErrorCode::kInvalidReplicaAssignment)) << "too few replicas";
  EXPECT_EQ(Grow("t", 3, false, {{{1, 9}}}).error_code, Code(ErrorCode::kInvalidReplicaAssignment)) << "no such broker";
  cluster::TopicInfo moving = *topic("t");
  moving.partitions[0].adding = {moving.partitions[0].replicas[0]};
  Put(cluster::TopicPath("t"), cluster::EncodeTopic(moving));
  Settle();
  EXPECT_EQ(Grow("t", 3).error_code, Code(ErrorCode::kReassignmentInProgress));
}

TEST_F(TopicsTest, PartitionsAddedAtOnceByTwoBrokersAreAddedOnce) {
  MustCreate("t");
  std::vector<int16_t> codes;
  for (const int32_t id : {1, 2}) {
    CreatePartitionsRequest request;
    request.topics.push_back({"t", 4, std::nullopt});
    request.timeout_ms = 5000;
    broker(id).admin.topics.AddPartitions(
        {.version = 3}, request, [&](const auto& response) { codes.push_back(response.results[0].error_code); });
  }
  loop_.RunUntil([&] { return codes.size() == 2; });
  std::sort(codes.begin(), codes.end());
  EXPECT_EQ(codes, (std::vector<int16_t>{0, Code(ErrorCode::kInvalidPartitions)}));
  EXPECT_EQ(topic("t")->partitions.size(), 4u);
}

// The answer of the write was lost; it was done all the same.
TEST_F(TopicsTest, LostAnswersOfTheEnsembleEndWell) {
  for (int i = 0; i < 20; ++i) {
    const std::string name = "t" + std::to_string(i);
    MustCreate(name);
    broker().store->lose_one_in = 2;
    const int16_t code = Grow(name, 3).error_code;
    broker().store->lose_one_in = 0;
    Settle();
    if (code == 0) {
      EXPECT_EQ(topic(name)->partitions.size(), 3u);
    } else {
      EXPECT_EQ(code, Code(ErrorCode::kRequestTimedOut));
    }
  }
}

}  // namespace
}  // namespace synod::broker::handlers
