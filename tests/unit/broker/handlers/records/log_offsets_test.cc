#include "broker/handlers/records/log_offsets.h"

#include <gtest/gtest.h>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

using Found = protocol::ListOffsetsResponse::Topics::Partitions;

class LogOffsetsTest : public ::testing::Test {
 protected:
  LogOffsetsTest() {
    cluster_.CreateTopic("t", {1, 2, 3});
    EXPECT_TRUE(cluster_.RunUntil([&] { return cluster_.State().has_value(); }));
    cluster_.Run(absl::Milliseconds(20));
  }
  void Produce(int count) {
    for (int i = 0; i < count; ++i) {
      auto sent = cluster_.Send(std::to_string(i));
      ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
    }
  }
  Found Ask(int64_t timestamp, int16_t version = 7, int32_t at = 1) {
    protocol::ListOffsetsRequest request;
    request.topics.emplace_back().name = "t";
    request.topics[0].partitions.emplace_back().timestamp = timestamp;
    Found found;
    cluster_.at(at).offsets->List({.version = version}, request, [&](const protocol::ListOffsetsResponse& response) {
      found = response.topics.at(0).partitions.at(0);
    });
    return found;
  }
  std::optional<protocol::DeleteRecordsResponse::Topics::Partitions> Delete(int64_t offset, absl::Duration patience) {
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = 5000;
    request.topics.emplace_back().name = "t";
    request.topics[0].partitions.emplace_back().offset = offset;
    auto answer = std::make_shared<std::optional<protocol::DeleteRecordsResponse::Topics::Partitions>>();
    cluster_.at(1).offsets->DeleteRecords({.version = 2}, request,
                                          [answer](const protocol::DeleteRecordsResponse& response) {
                                            *answer = response.topics.at(0).partitions.at(0);
                                          });
    (void)cluster_.RunUntil([&] { return answer->has_value(); }, patience);
    return *answer;
  }
  static ErrorCode Error(int16_t code) { return static_cast<ErrorCode>(code); }

  ReplicaCluster cluster_;
};

TEST_F(LogOffsetsTest, TellsBeginAndEnd) {
  Produce(3);
  EXPECT_EQ(Ask(-2).offset, 0);
  EXPECT_EQ(Ask(-1).offset, 3);
  EXPECT_EQ(Ask(-1).timestamp, -1);
  EXPECT_EQ(Ask(0).offset, 0);
  EXPECT_EQ(Ask(INT64_MAX).offset, -1);
  EXPECT_EQ(Error(Ask(-3, 6).error_code), ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(Error(Ask(-1, 7, 2).error_code), ErrorCode::kNotLeaderOrFollower);
}

// KIP-207: what the old leader acknowledged last is not known to the new one at once.
TEST_F(LogOffsetsTest, LatestDoesNotGoBackAfterAChangeOfLeader) {
  Produce(3);
  cluster_.at(3).syncs.Hold();
  cluster_.Crash(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader == BrokerId(2); }));
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(2)->leadership() != nullptr; }));
  if (cluster_.Replica(2)->high_watermark() < 3) {
    EXPECT_EQ(Error(Ask(-1, 7, 2).error_code), ErrorCode::kOffsetNotAvailable);
    EXPECT_EQ(Error(Ask(-1, 4, 2).error_code), ErrorCode::kLeaderNotAvailable);
  }
  cluster_.Run(absl::Milliseconds(100));
  EXPECT_EQ(Ask(-1, 7, 2).offset, 3);
}

TEST_F(LogOffsetsTest, DeletedRecordsAreGoneEverywhereWhenTheAnswerComes) {
  Produce(5);
  const auto answer = Delete(3, absl::Milliseconds(50));
  ASSERT_TRUE(answer.has_value()) << "followers are told at once";
  EXPECT_EQ(Error(answer->error_code), ErrorCode::kNone);
  EXPECT_EQ(answer->low_watermark, 3);
  for (int32_t id : {1, 2, 3}) EXPECT_EQ(cluster_.Replica(id)->log()->start_offset(), 3) << id;
  EXPECT_EQ(Ask(-2).offset, 3);
}

// B34: the answer to DeleteRecords is durable.
TEST_F(LogOffsetsTest, B34DeletedRecordsStayGoneIfThePowerFailsRightAfterTheAnswer) {
  Produce(5);
  ASSERT_EQ(Delete(3, absl::Seconds(1)).value().low_watermark, 3);
  for (int32_t id : {1, 2, 3}) cluster_.Crash(id);
  // Each returns alone, so none learns the start from another.
  for (int32_t id : {1, 2, 3}) {
    cluster_.Start(id);
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(id) != nullptr; }));
    EXPECT_EQ(cluster_.Replica(id)->log()->start_offset(), 3) << id;
    cluster_.Crash(id);
  }
}

TEST_F(LogOffsetsTest, B34ADeletionOfWholeSegmentsIsAnsweredAtOnce) {
  for (int32_t id : {1, 2, 3}) {
    TopicSettings settings = cluster_.Replica(id)->log()->settings();
    settings.segment_bytes = 100;
    cluster_.Replica(id)->log()->SetSettings(settings);
  }
  Produce(5);
  const auto answer = Delete(4, absl::Milliseconds(50));
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->low_watermark, 4);
}

TEST_F(LogOffsetsTest, B34ADeletionWaitsForTheDiskOfAFollower) {
  Produce(5);
  cluster_.at(3).syncs.Hold();
  EXPECT_FALSE(Delete(3, absl::Seconds(1)).has_value());
  cluster_.at(3).syncs.Release();
  EXPECT_EQ(Delete(3, absl::Seconds(1)).value().low_watermark, 3);
}

TEST_F(LogOffsetsTest, B34AReplicaThatMissedADeletionStoresItBeforeItIsInSync) {
  Produce(5);
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 2; }));
  cluster_.Run(absl::Milliseconds(20));
  ASSERT_EQ(Delete(3, absl::Seconds(1)).value().low_watermark, 3);
  cluster_.Start(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Replica(1)->leadership()->InMaximalSet(BrokerId(3)); }));
  EXPECT_EQ(cluster_.Replica(3)->log()->synced_start_offset(), 3);
}

TEST_F(LogOffsetsTest, NothingBeyondTheHighWatermarkIsDeleted) {
  Produce(2);
  EXPECT_EQ(Error(Delete(3, absl::Seconds(1))->error_code), ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(Delete(-1, absl::Seconds(1))->low_watermark, 2) << "-1: all that is acknowledged";
}

TEST_F(LogOffsetsTest, OnlyACompactedTopicRefusesDeletion) {
  Produce(2);
  for (const std::string policy : {"compact", ""}) {
    cluster::Write write =
        cluster::Write::Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({{"cleanup.policy", policy}}));
    ASSERT_EQ(cluster_.ensemble.Commit({std::move(write)}).result, cluster::WriteResult::kDone);
    cluster_.Run(absl::Milliseconds(20));
    EXPECT_EQ(Error(Delete(1, absl::Seconds(1))->error_code),
              policy.empty() ? ErrorCode::kNone : ErrorCode::kPolicyViolation);
  }
}

TEST_F(LogOffsetsTest, EndsOfEpochsAreThoseOfTheTable) {
  Produce(3);
  const int32_t first = cluster_.State()->leader_epoch.value();
  cluster_.Crash(3);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->leader_epoch.value() > first; }));
  cluster_.Run(absl::Milliseconds(20));
  Produce(2);
  protocol::OffsetForLeaderEpochRequest request;
  request.topics.emplace_back().topic = "t";
  request.topics[0].partitions.emplace_back().leader_epoch = first;
  request.topics[0].partitions.emplace_back().leader_epoch = first + 100;
  protocol::OffsetForLeaderEpochResponse answer;
  cluster_.at(1).offsets->FindEpochEnds({.version = 4}, request, [&](const auto& response) { answer = response; });
  ASSERT_TRUE(cluster_.RunUntil([&] { return !answer.topics.empty(); }));
  EXPECT_EQ(answer.topics.at(0).partitions.at(1).error_code, 0);
  EXPECT_EQ(answer.topics.at(0).partitions.at(0).end_offset, 3);
  EXPECT_EQ(answer.topics.at(0).partitions.at(0).leader_epoch, first);
  EXPECT_EQ(answer.topics.at(0).partitions.at(1).end_offset, -1);
}

TEST_F(LogOffsetsTest, B18ReplacedLeaderDoesNotCallALaterEpochUndefined) {
  cluster_.ReplaceLeaderUnseen(2);
  protocol::OffsetForLeaderEpochRequest request;
  request.topics.emplace_back().topic = "t";
  request.topics[0].partitions.emplace_back().leader_epoch = cluster_.State()->leader_epoch.value();
  protocol::OffsetForLeaderEpochResponse answer;
  cluster_.at(1).offsets->FindEpochEnds({.version = 4}, request, [&](const auto& response) { answer = response; });
  ASSERT_TRUE(cluster_.RunUntil([&] { return !answer.topics.empty(); }));
  EXPECT_EQ(answer.topics[0].partitions.at(0).error_code, static_cast<int16_t>(ErrorCode::kNotLeaderOrFollower));
}

TEST_F(LogOffsetsTest, WhatIsNotInMemoryIsLoadedBeforeTheAnswer) {
  Produce(5);
  ASSERT_TRUE(cluster_.Replica(1)->log()->CloseCleanly().ok());  // dirty pages cannot be evicted
  cluster_.disk(1).ForgetCache();
  protocol::ListOffsetsRequest request;
  request.topics.emplace_back().name = "t";
  request.topics[0].partitions.emplace_back().timestamp = 0;
  auto offset = std::make_shared<int64_t>(-1);
  cluster_.at(1).offsets->List({.version = 7}, request, [offset](const protocol::ListOffsetsResponse& response) {
    *offset = response.topics.at(0).partitions.at(0).offset;
  });
  EXPECT_EQ(*offset, -1);
  EXPECT_TRUE(cluster_.RunUntil([&] { return *offset == 0; }, absl::Seconds(1)));
}

}  // namespace
}  // namespace synod::broker::handlers
