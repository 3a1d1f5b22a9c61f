// Consumers that name their rack (KIP-392, B22), and topics by id. Broker N is in rack "rackN", and broker 1 leads.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "broker/model/record_batch.h"
#include "broker/replication/replica_start.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

class ReadReplicaTest : public ::testing::Test {
 protected:
  struct Fetched {
    ErrorCode error = ErrorCode::kNone;
    int32_t sent_to = -1;
    int batches = 0;
    size_t aborted = 0;
    int32_t hinted_leader = -1;
    bool operator==(const Fetched&) const = default;
  };

  ReadReplicaTest() {
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2, 3});
    Settle();
    id_ = cluster_.Replica(1)->topic_id();
    cluster_.Send("first");
    Settle();
  }
  // Much shorter than replica.fetch.wait.max.ms.
  void Settle() { cluster_.Run(absl::Milliseconds(50)); }
  void Begin(int32_t broker, int64_t offset, const std::string& rack, int32_t wait_ms) {
    protocol::FetchRequest request{.max_wait_ms = wait_ms, .min_bytes = 1, .isolation_level = 1, .rack_id = rack};
    request.topics = {{"", id_, {{.fetch_offset = offset, .partition_max_bytes = 1 << 20}}}};
    fetched_.reset();
    cluster_.at(broker).fetch->Handle(
        {.version = 18, .listener = listener_}, request, [this](const protocol::FetchResponse& response) {
          const auto& answer = response.responses.at(0).partitions.at(0);
          fetched_ = Fetched{static_cast<ErrorCode>(answer.error_code), answer.preferred_read_replica};
          for (auto rest = answer.records.value_or(""); !rest.empty();
               rest.remove_prefix(BatchHeader::Decode(rest).size_bytes()))
            ++fetched_->batches;
          if (answer.aborted_transactions) fetched_->aborted = answer.aborted_transactions->size();
          if (answer.current_leader) fetched_->hinted_leader = answer.current_leader->leader_id;
        });
  }
  std::optional<Fetched> Read(int32_t broker, int64_t offset = 0, const std::string& rack = "rack2") {
    Begin(broker, offset, rack, 0);
    return fetched_;
  }
  std::optional<ErrorCode> ProduceById(int32_t timeout_ms) {
    const std::string batch = BatchBuilder().Add("k", "v", cluster_.clock.WallMillis()).Build();
    std::optional<ErrorCode> error;
    cluster_.at(1).produce->Handle(
        {.version = 13}, {.acks = -1, .timeout_ms = timeout_ms, .topic_data = {{"", {{0, batch}}, id_}}},
        [&](const protocol::ProduceResponse& response) {
          EXPECT_EQ(response.responses.at(0).topic_id, id_);
          error = static_cast<ErrorCode>(response.responses[0].partition_responses.at(0).error_code);
        });
    Settle();
    return error;
  }

  std::optional<Fetched> fetched_;
  std::string listener_ = "PLAINTEXT";
  TopicId id_;
  ReplicaCluster cluster_{1, 3, {.rack_aware_fetch = true}};
};

TEST_F(ReadReplicaTest, TheLeaderSendsAConsumerToItsRackAtOnce) {
  Begin(1, 0, "rack2", 10000);
  EXPECT_EQ(fetched_, Fetched{.sent_to = 2});
  EXPECT_EQ(Read(2), Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, TheLeaderServesAllOthers) {
  for (const char* rack : {"", "rack1", "elsewhere"}) {
    EXPECT_EQ(Read(1, 0, rack), Fetched{.batches = 1});
    EXPECT_EQ(Read(2, 0, rack), (Fetched{.error = ErrorCode::kNotLeaderOrFollower, .hinted_leader = 1}));
  }
  listener_ = "ONLY_ON_THE_LEADER";
  EXPECT_EQ(Read(1), Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, AWaitingConsumerGetsTheLastRecordPromptly) {
  Begin(2, 1, "rack2", 10000);
  cluster_.Send("second");
  cluster_.Run(absl::Milliseconds(10));
  EXPECT_EQ(fetched_, Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, AFollowerStopsAtTheHighWatermark) {
  cluster_.at(3).syncs.Hold();
  cluster_.Send("second");
  Settle();
  ASSERT_EQ(cluster_.Log(2).size(), 2u);
  EXPECT_EQ(Read(2), Fetched{.batches = 1});
  EXPECT_EQ(Read(2, 2), Fetched{});
}

TEST_F(ReadReplicaTest, AFollowerStopsAtTheLastStableOffsetAndListsAborts) {
  const BatchHeader fields{
      .attributes = BatchHeader::kTransactional, .producer_id = 7, .producer_epoch = 0, .base_sequence = 0};
  cluster_.Replica(1)->Append(BatchBuilder(fields).Add("k", "v", cluster_.clock.WallMillis()).Build());
  Settle();
  ASSERT_EQ(cluster_.Replica(2)->high_watermark(), 2);
  EXPECT_EQ(Read(2), Fetched{.batches = 1});
  Begin(2, 1, "rack2", 10000);
  cluster_.Replica(1)->AppendMarker({7, 0, false, 1});
  Settle();
  EXPECT_EQ(fetched_, (Fetched{.batches = 2, .aborted = 1}));
}

TEST_F(ReadReplicaTest, AFollowerLeavesOffsetsOutsideItsLogToTheLeader) {
  Begin(2, 9, "rack2", 20);
  EXPECT_FALSE(fetched_.has_value());
  Settle();
  EXPECT_EQ(fetched_, Fetched{.sent_to = 1});
  cluster_.Replica(1)->start().DeleteBelow(1);
  Settle();
  EXPECT_EQ(Read(2), Fetched{.sent_to = 1});
  EXPECT_EQ(Read(1), Fetched{.error = ErrorCode::kOffsetOutOfRange});
}

TEST_F(ReadReplicaTest, TheLeaderServesWhatRetentionHasDeletedOnTheFollower) {
  replication::Partition* const follower = cluster_.Replica(2);
  TopicSettings settings = follower->log()->settings();
  settings.retention_ms = 1;
  follower->log()->SetSettings(settings);
  follower->Retain();
  Settle();
  ASSERT_EQ(follower->log()->start_offset(), 1);
  EXPECT_EQ(Read(1), Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, ConsumersLeaveAFollowerThatFallsOutOfSync) {
  cluster_.at(2).syncs.Hold();
  cluster_.Send("second", 1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
  Settle();
  EXPECT_EQ(Read(2), Fetched{.sent_to = 1});
  EXPECT_EQ(Read(1), Fetched{.batches = 2});
}

TEST_F(ReadReplicaTest, WithoutTheEnsembleTheLeaderServes) {
  for (const int32_t id : {1, 2}) cluster_.at(id).replicas->SetSessionHeld(false);
  EXPECT_EQ(Read(2), Fetched{.sent_to = 1});
  EXPECT_EQ(Read(1), Fetched{.batches = 1});
}

// Its requests are those of an older release.
TEST_F(ReadReplicaTest, AFollowerWithoutTheSelectorGetsNoConsumers) {
  cluster_.Crash(2);
  cluster_.options.rack_aware_fetch = false;
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(5));
  ASSERT_EQ(cluster_.State()->isr.size(), 3u);
  EXPECT_EQ(Read(1), Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, AnIdleFollowerServesAgainUnderANewLeader) {
  cluster_.Crash(1);
  cluster_.Run(absl::Milliseconds(200));
  ASSERT_EQ(cluster_.State()->leader, BrokerId(2));
  EXPECT_EQ(Read(2, 0, "rack3"), Fetched{.sent_to = 3});
  EXPECT_EQ(Read(3, 0, "rack3"), Fetched{.batches = 1});
}

TEST_F(ReadReplicaTest, TheIdOfADeletedTopicDoesNotReachItsSuccessor) {
  EXPECT_EQ(ProduceById(1000), ErrorCode::kNone);
  cluster_.DeleteTopic("t");
  cluster_.CreateTopic("t", {1, 2, 3});
  Settle();
  EXPECT_EQ(ProduceById(1000), ErrorCode::kUnknownTopicId);
  EXPECT_EQ(Read(1), Fetched{.error = ErrorCode::kUnknownTopicId});
  EXPECT_TRUE(cluster_.Log(1).empty());
}

TEST_F(ReadReplicaTest, AProduceWithoutATimeoutWaitsForItsReplicas) { EXPECT_EQ(ProduceById(0), ErrorCode::kNone); }

}  // namespace
}  // namespace synod::broker::handlers
