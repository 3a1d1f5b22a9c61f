// The fetch sessions of consumers (B36, B37). ACLs and quotas are in tests/security/kafka_acl_apis_test.py.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/handlers/records/fetch.h"
#include "broker/model/record_batch.h"
#include "broker/replication/replica_start.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

class FetchSessionTest : public ::testing::Test {
 protected:
  using Offsets = std::vector<std::pair<int32_t, int64_t>>;  // by partition
  struct Consumer {
    RequestInfo info = {.version = 12, .listener = "PLAINTEXT"};
    protocol::FetchRequest request = {.min_bytes = 1, .session_epoch = 0};
    int32_t broker = 1;
    std::string topic = "t";
    TopicId topic_id = {};
    bool throttled = false;
    // The error, or each partition as "INDEX:START..STABLE", with "+" for records and ">N" for a preferred replica.
    std::string reply = {};
  };
  static constexpr char kNotFound[] = "FETCH_SESSION_ID_NOT_FOUND";

  FetchSessionTest() { Create("t", {1}, 6); }
  void Run(absl::Duration time = absl::Milliseconds(50)) {
    cluster_.Run(time);
    cluster_.at(1).fetch->CheckInvariants();
  }
  void Create(const std::string& topic, const std::vector<int32_t>& replicas, int32_t partitions) {
    cluster_.CreateTopic(topic, replicas, partitions);
    Run();
  }
  void Append(int32_t partition, BatchBuilder batch = BatchBuilder()) {
    ASSERT_EQ(
        cluster_.Replica(1, "t", partition)->Append(batch.Add("k", "v", cluster_.clock.WallMillis()).Build()).error,
        ErrorCode::kNone);
    Run();
  }
  static std::string Text(const protocol::FetchResponse& response) {
    const auto name = [](int16_t error) { return std::string(ErrorCodeName(static_cast<ErrorCode>(error))); };
    std::string text = response.error_code == 0 ? "" : name(response.error_code);
    for (const auto& topic : response.responses) {
      for (const auto& each : topic.partitions) {
        absl::StrAppend(&text, text.empty() ? "" : " ", each.partition_index, ":",
                        each.error_code != 0 ? name(each.error_code)
                                             : absl::StrCat(each.log_start_offset, "..", each.last_stable_offset),
                        each.records->empty() ? "" : "+");
        if (each.preferred_read_replica >= 0) absl::StrAppend(&text, ">", each.preferred_read_replica);
      }
    }
    return text;
  }
  std::string Ask(Consumer* consumer, const Offsets& offsets = {}, const std::vector<int32_t>& forgotten = {}) {
    protocol::FetchRequest request = consumer->request;
    for (const auto& [partition, offset] : offsets) {
      request.topics.push_back({consumer->topic,
                                consumer->topic_id,
                                {{.partition = partition, .fetch_offset = offset, .partition_max_bytes = 1 << 20}}});
    }
    request.forgotten_topics_data = {{consumer->topic, consumer->topic_id, forgotten}};
    consumer->reply = "waits";
    const auto respond = [consumer](const protocol::FetchResponse& response) {
      consumer->reply = Text(response);
      consumer->request.session_id = response.session_id;
      consumer->request.session_epoch = response.session_id == 0 ? 0 : consumer->request.session_epoch + 1;
    };
    Fetch& fetch = *cluster_.at(consumer->broker).fetch;
    consumer->throttled ? fetch.HandleThrottled(consumer->info, request, respond)
                        : fetch.Handle(consumer->info, request, respond);
    Run();
    return consumer->reply;
  }
  // Whether it gets a session for the first `partitions`, which is then idle.
  bool Open(Consumer* consumer, int32_t partitions) {
    Offsets offsets(partitions);
    for (int32_t i = 0; i < partitions; ++i) offsets[i].first = i;
    EXPECT_TRUE(Ask(consumer, offsets).ends_with(absl::StrCat(partitions - 1, ":0..0"))) << consumer->reply;
    if (consumer->request.session_id == 0) return false;
    EXPECT_EQ(Ask(consumer), "");
    return true;
  }
  const FetchSessionCache& cache() { return cluster_.at(1).fetch->cache(); }
  static BrokerOptions SmallCache() {
    BrokerOptions options;
    options.rack_aware_fetch = true;
    options.fetch_session_slots = 2;
    options.fetch_session_partitions = 6;
    options.fetch_session_eviction_age = absl::Seconds(2);
    return options;
  }

  Consumer a_, b_, c_;
  replication::ReplicaCluster cluster_{1, 2, SmallCache()};
};

TEST_F(FetchSessionTest, B36RecordsAreRepeatedUntilTheOffsetMoves) {
  ASSERT_TRUE(Open(&a_, 3));
  Append(1);
  EXPECT_EQ(Ask(&a_), "1:0..1+");
  EXPECT_EQ(Ask(&a_), "1:0..1+");
  EXPECT_EQ(Ask(&a_, {{1, 1}}), "");
  EXPECT_EQ(Ask(&a_, {{1, 0}}), "1:0..1+");
  EXPECT_EQ(Ask(&a_, {{3, 0}}, {1}), "3:0..0");
}

TEST_F(FetchSessionTest, B36PartitionsTakeTurns) {
  a_.request.max_bytes = 1;
  ASSERT_TRUE(Open(&a_, 3));
  for (const int32_t partition : {2, 1, 0, 0}) Append(partition);
  EXPECT_EQ(Ask(&a_), "0:0..2+ 1:0..1 2:0..1");
  EXPECT_EQ(Ask(&a_, {{0, 1}}), "1:0..1+");
  EXPECT_EQ(Ask(&a_), "2:0..1+");
  EXPECT_EQ(Ask(&a_), "0:0..2+");
  b_.request.max_bytes = 1;
  b_.request.session_epoch = -1;
  EXPECT_EQ(Ask(&b_, {{2, 0}, {0, 0}}), "2:0..1+ 0:0..2") << "without a session, the client chooses the order";
  EXPECT_EQ(b_.request.session_id, 0);
}

TEST_F(FetchSessionTest, AWaitEndsWithRecordsOrWithARequestOnAnotherConnection) {
  ASSERT_TRUE(Open(&a_, 3));
  a_.request.max_wait_ms = 1000;
  EXPECT_EQ(Ask(&a_), "waits");
  b_ = a_;
  ++b_.request.session_epoch;
  EXPECT_EQ(Ask(&b_), "waits");
  EXPECT_EQ(a_.reply, "");
  Append(2);
  EXPECT_EQ(b_.reply, "2:0..1+");
}

TEST_F(FetchSessionTest, B36AThrottledRequestLosesNothing) {
  ASSERT_TRUE(Open(&a_, 2));
  Append(0);
  Append(1);
  a_.throttled = true;
  EXPECT_EQ(Ask(&a_, {{2, 0}}, {1}), "");
  a_.throttled = false;
  EXPECT_EQ(Ask(&a_), "0:0..1+ 2:0..0");
}

TEST_F(FetchSessionTest, B36WaitingForTheDiskLosesNothing) {
  ASSERT_TRUE(Open(&a_, 2));
  Append(0);
  Append(1);
  cluster_.disk(1).ForgetCache();
  EXPECT_EQ(Ask(&a_, {{0, 1}}), "0:0..1 1:0..1+");
}

TEST_F(FetchSessionTest, B36FollowsTheLastStableOffsetAndTheIsolationLevel) {
  a_.request.isolation_level = b_.request.isolation_level = 1;
  ASSERT_TRUE(Open(&a_, 1) && Open(&b_, 1));
  Append(0,
         BatchBuilder(
             {.attributes = BatchHeader::kTransactional, .producer_id = 7, .producer_epoch = 0, .base_sequence = 0}));
  EXPECT_EQ(Ask(&a_), "0:0..0");
  EXPECT_EQ(Ask(&a_), "");
  EXPECT_EQ(Ask(&b_), "0:0..0");
  b_.request.isolation_level = 0;
  EXPECT_EQ(Ask(&b_), "0:0..0+");
  ASSERT_EQ(cluster_.Replica(1)->AppendMarker({7, 0, true, 1}).error, ErrorCode::kNone);
  Run();
  EXPECT_EQ(Ask(&a_), "0:0..2+");
}

TEST_F(FetchSessionTest, B36FollowsTheLogStart) {
  ASSERT_TRUE(Open(&a_, 1) && Open(&b_, 1));
  Append(0);
  EXPECT_EQ(Ask(&a_, {{0, 1}}), "0:0..1");
  b_.request.min_bytes = b_.request.max_wait_ms = 1000;
  EXPECT_EQ(Ask(&b_), "waits");
  ASSERT_EQ(cluster_.Replica(1)->start().DeleteBelow(1), ErrorCode::kNone);
  EXPECT_EQ(Ask(&a_), "0:1..1");
  EXPECT_EQ(b_.reply, "0:OFFSET_OUT_OF_RANGE");
}

TEST_F(FetchSessionTest, B36ARecreatedTopicIsFoundByItsNameButNotByItsOldId) {
  b_.info.version = 13;
  b_.topic = "";
  b_.topic_id = cluster_.Replica(1)->topic_id();
  ASSERT_TRUE(Open(&a_, 1) && Open(&b_, 1));
  cluster_.DeleteTopic("t");
  Run();
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Ask(&a_), "0:UNKNOWN_TOPIC_OR_PARTITION");
  Create("t", {1}, 1);
  EXPECT_EQ(Ask(&a_), "0:0..0");
  EXPECT_EQ(Ask(&b_), "0:UNKNOWN_TOPIC_ID");
}

TEST_F(FetchSessionTest, B18EveryRequestHasItsOwnLeaderCheck) {
  EXPECT_EQ(Ask(&a_, {{0, 5}}), "0:OFFSET_OUT_OF_RANGE");
  cluster_.ReplaceLeaderUnseen(2);
  EXPECT_EQ(Ask(&a_), "0:NOT_LEADER_OR_FOLLOWER");
}

TEST_F(FetchSessionTest, B36FollowsThePreferredReplica) {
  Create("r", {1, 2}, 1);
  a_.topic = b_.topic = "r";
  a_.request.rack_id = b_.request.rack_id = "rack2";
  b_.broker = 2;
  cluster_.at(1).replicas->SetSessionHeld(false);
  ASSERT_TRUE(Open(&a_, 1));
  cluster_.at(1).replicas->SetSessionHeld(true);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Ask(&a_), "0:0..0>2");
  ASSERT_TRUE(Open(&b_, 1));
  cluster_.at(2).replicas->SetSessionHeld(false);
  EXPECT_EQ(Ask(&b_), "0:0..0>1");
}

TEST_F(FetchSessionTest, B37ARefusedRequestLeavesTheSessionAlone) {
  ASSERT_TRUE(Open(&a_, 1));
  b_ = c_ = a_;
  ++b_.request.session_epoch;
  EXPECT_EQ(Ask(&b_), "INVALID_FETCH_SESSION_EPOCH");
  c_.info.version = 13;
  EXPECT_EQ(Ask(&c_), "FETCH_SESSION_TOPIC_ID_ERROR");
  b_ = c_ = a_;
  b_.info.principal = c_.info.principal = "User:other";
  EXPECT_EQ(Ask(&b_), kNotFound);
  c_.request.session_epoch = -1;
  Ask(&c_);
  EXPECT_EQ(Ask(&a_), "");
}

TEST_F(FetchSessionTest, ASessionEndsWhenItIsClosedEmptyOrAbandoned) {
  ASSERT_TRUE(Open(&a_, 1));
  b_ = a_;
  a_.request.max_wait_ms = 1000;
  EXPECT_EQ(Ask(&a_), "waits");
  b_.request.session_epoch = -1;
  Ask(&b_);
  EXPECT_EQ(a_.reply, kNotFound);
  ASSERT_TRUE(Open(&b_, 1));
  EXPECT_EQ(Ask(&b_, {}, {0}), "");
  EXPECT_EQ(b_.request.session_id, 0);
  ASSERT_TRUE(Open(&c_, 1));
  Run(FetchSessionCache::kExpiry - absl::Seconds(1));
  EXPECT_EQ(cache().sessions(), 1u);
  Run(absl::Seconds(1));
  EXPECT_EQ(cache().sessions(), 0u);
}

TEST_F(FetchSessionTest, B37OnlyUnusedOrOldAndSmallerSessionsAreEvicted) {
  ASSERT_TRUE(Open(&a_, 1) && Open(&b_, 2));
  EXPECT_FALSE(Open(&c_, 3)) << "both are new";
  Run(absl::Seconds(3));
  Ask(&a_);
  Ask(&b_);
  EXPECT_FALSE(Open(&c_, 1)) << "neither is smaller";
  EXPECT_TRUE(Open(&c_, 3));
  EXPECT_EQ(Ask(&a_), kNotFound);
  Run(absl::Seconds(3));
  EXPECT_EQ(Ask(&b_), "");
  EXPECT_TRUE(Open(&a_, 1));
  EXPECT_EQ(Ask(&c_), kNotFound);
  EXPECT_EQ(cache().evictions(), 2);
  EXPECT_EQ(cache().refusals(), 2);
}

TEST_F(FetchSessionTest, B37PartitionsAndNamesAreLimited) {
  ASSERT_TRUE(Open(&a_, 4));
  EXPECT_FALSE(Open(&b_, 3));
  ASSERT_TRUE(Open(&b_, 2));
  EXPECT_EQ(Ask(&b_, {{2, 0}}), kNotFound);
  b_.topic = std::string(250, 'x');
  EXPECT_EQ(Ask(&b_, {{0, 0}}), "0:UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(cache().partitions(), 4u);
}

TEST_F(FetchSessionTest, AFollowerThatAsksAgainGetsTheAnswerThatItMayHaveDiscarded) {
  Consumer follower{.info = {.version = 15}, .topic = "", .topic_id = cluster_.Replica(1)->topic_id()};
  follower.request.replica_state = {{2, 1}};
  ASSERT_TRUE(Open(&follower, 1));
  EXPECT_EQ(Ask(&follower, {{0, 0}}), "0:0..0");
}

TEST_F(FetchSessionTest, B47AFollowerOutsideTheIsrLearnsAtOnceThatItsLogAgrees) {
  Consumer follower{.info = {.version = 15}, .topic = "", .topic_id = cluster_.Replica(1)->topic_id()};
  follower.request.replica_state = {{2, 1}};
  ASSERT_TRUE(Open(&follower, 1));
  follower.request.max_wait_ms = 500;
  EXPECT_EQ(Ask(&follower, {{0, 0}}), "0:0..0");
  EXPECT_EQ(Ask(&follower), "waits");
}

TEST_F(FetchSessionTest, B37ConsumersCannotEvictOrCloseAFollowersSession) {
  ASSERT_TRUE(Open(&a_, 1) && Open(&b_, 1));
  Consumer follower{.info = {.version = 15}, .topic = "", .topic_id = cluster_.Replica(1)->topic_id()};
  follower.request.replica_state = {{2, 1}};
  ASSERT_TRUE(Open(&follower, 1));
  Run(absl::Seconds(3));
  c_.request.session_id = follower.request.session_id;
  EXPECT_TRUE(Open(&c_, 6));
  EXPECT_EQ(cache().evictions(), 2);
  EXPECT_EQ(Ask(&follower), "");
  follower.info.principal = "User:other";
  EXPECT_EQ(Ask(&follower), kNotFound);
}

}  // namespace
}  // namespace synod::broker::handlers
