#include "broker/handlers/records/produce.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

using Entry = protocol::ProduceResponse::Responses::PartitionResponses;

class ProduceTest : public ::testing::Test {
 protected:
  ProduceTest() {
    cluster_.CreateTopic("t", {1});
    cluster_.CreateTopic("elsewhere", {2});
    cluster_.Run(absl::Milliseconds(20));
  }
  static std::string Batch(const BatchHeader& fields = {}, int records = 1) {
    BatchBuilder builder(fields);
    for (int i = 0; i < records; ++i) builder.Add("k", std::to_string(i), 1000);
    return builder.Build();
  }
  static std::string Compressed(std::string_view value, BatchHeader fields = {}) {
    fields.attributes = static_cast<int16_t>(Codec::kLz4);
    BatchBuilder builder(fields);
    builder.Add("k", value, 1000);
    return EncodeBatch(builder.header(), log::Compress(Codec::kLz4, builder.records()));
  }
  static BatchHeader Sequence(int32_t sequence, int64_t producer = 7) {
    return {.producer_id = producer, .producer_epoch = 0, .base_sequence = sequence};
  }
  // The answer, once there is one.
  using Pending = std::shared_ptr<std::optional<Entry>>;
  Pending Send(std::optional<std::string> records, const std::string& topic = "t", int16_t acks = 1,
               int16_t version = 9, int32_t partition = 0) {
    protocol::ProduceRequest request;
    request.acks = acks;
    request.timeout_ms = 1000;
    request.topic_data.emplace_back().name = topic;
    auto& data = request.topic_data[0].partition_data.emplace_back();
    data.index = partition;
    if (records.has_value()) data.records = *records;
    auto entry = std::make_shared<std::optional<Entry>>();
    cluster_.at(1).produce->Handle({.version = version, .listener = "PLAINTEXT"}, request,
                                   [this, entry](const protocol::ProduceResponse& response) {
                                     *entry = response.responses.at(0).partition_responses.at(0);
                                     nodes_ = response.node_endpoints;
                                   });
    return entry;
  }
  Entry Await(const Pending& entry) {
    EXPECT_TRUE(cluster_.RunUntil([&] { return entry->has_value(); }));
    return entry->value_or(Entry{.error_code = -1});
  }
  Entry Ask(std::optional<std::string> records, const std::string& topic = "t", int16_t acks = 1, int16_t version = 9,
            int32_t partition = 0) {
    return Await(Send(std::move(records), topic, acks, version, partition));
  }
  void Configure(const cluster::ConfigText& config) {
    cluster::Write write = cluster::Write::Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig(config));
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({std::move(write)}).result, cluster::WriteResult::kDone);
    cluster_.Run(absl::Milliseconds(20));
  }
  void Recreate(int32_t leader) {
    cluster_.DeleteTopic("t");
    cluster_.Run(absl::Milliseconds(50));
    cluster_.CreateTopic("t", {leader});
    cluster_.Run(absl::Milliseconds(50));
  }
  BatchHeader FirstStored() {
    std::string bytes;
    EXPECT_TRUE(cluster_.Replica(1)->log()->Read(0, INT64_MAX, 1, true, &bytes).ok());
    return BatchHeader::Decode(bytes);
  }
  ErrorCode Error(const Entry& entry) { return static_cast<ErrorCode>(entry.error_code); }

  ReplicaCluster cluster_{1, 2};
  std::vector<protocol::ProduceResponse::NodeEndpoints> nodes_;
};

TEST_F(ProduceTest, AppendedRecordsGetTheNextOffsets) {
  EXPECT_EQ(Ask(Batch({}, 3)).base_offset, 0);
  EXPECT_EQ(Ask(Batch({}, 2), "t", -1).base_offset, 3);
  EXPECT_EQ(Ask(Batch(), "t", 0).base_offset, 5);
  EXPECT_EQ(cluster_.Log(1).size(), 6u);
}

TEST_F(ProduceTest, RefusesWhatIsNotExactlyOneBatchOfTheFormatThatThereIs) {
  EXPECT_EQ(Error(Ask(std::nullopt)), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Error(Ask("")), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Error(Ask(Batch() + Batch())), ErrorCode::kInvalidRecord);
  std::string old = Batch();
  old[16] = 1;
  const Entry refused = Ask(old);
  EXPECT_EQ(Error(refused), ErrorCode::kInvalidRecord);
  EXPECT_EQ(refused.error_message, "only record batches with magic 2 are supported");
  EXPECT_EQ(Error(Ask(Batch().substr(0, 65))), ErrorCode::kCorruptMessage);
  std::string torn = Batch();
  torn.back() ^= 1;
  EXPECT_EQ(Error(Ask(torn)), ErrorCode::kCorruptMessage);
  EXPECT_TRUE(cluster_.Log(1).empty());
}

TEST_F(ProduceTest, ZstdNeedsVersion7) {
  BatchHeader zstd;
  zstd.attributes = static_cast<int16_t>(Codec::kZstd);
  EXPECT_EQ(Error(Ask(Batch(zstd), "t", 1, 6)), ErrorCode::kUnsupportedCompressionType);
}

TEST_F(ProduceTest, RefusesUnknownAcksTopicsAndPartitions) {
  EXPECT_EQ(Error(Ask(Batch(), "t", 2)), ErrorCode::kInvalidRequiredAcks);
  EXPECT_EQ(Error(Ask(Batch(), "t", -2)), ErrorCode::kInvalidRequiredAcks);
  EXPECT_EQ(Error(Ask(Batch(), "none")), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Error(Ask(Batch(), "t", 1, 9, 7)), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Error(Ask(Batch(), "t", 1, 9, -1)), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(Error(Ask(Batch(), "__consumer_offsets")), ErrorCode::kInvalidTopicException);
}

TEST_F(ProduceTest, Kip951WrongBrokerTellsWhoLeads) {
  const Entry entry = Ask(Batch(), "elsewhere", 1, 10);
  EXPECT_EQ(Error(entry), ErrorCode::kNotLeaderOrFollower);
  ASSERT_TRUE(entry.current_leader.has_value());
  EXPECT_EQ(entry.current_leader->leader_id, 2);
  ASSERT_EQ(nodes_.size(), 1u);
  EXPECT_EQ(nodes_[0].node_id, 2);
  EXPECT_FALSE(Ask(Batch(), "elsewhere", 1, 9).current_leader.has_value());
}

TEST_F(ProduceTest, RepeatedBatchOfAnIdempotentProducerIsAnsweredWithItsFirstOffset) {
  BatchHeader first;
  first.producer_id = 7;
  first.producer_epoch = 0;
  first.base_sequence = 0;
  EXPECT_EQ(Ask(Batch(first)).base_offset, 0);
  Ask(Batch());
  const Entry again = Ask(Batch(first), "t", -1);
  EXPECT_EQ(Error(again), ErrorCode::kNone);
  EXPECT_EQ(again.base_offset, 0);
  EXPECT_EQ(cluster_.Log(1).size(), 2u);
}

// B16, KAFKA-15591: the first of several pipelined batches fails, and the second must not be taken for the first.
TEST_F(ProduceTest, B16LaterBatchIsNeverTakenForTheFirst) {
  EXPECT_EQ(Error(Ask(Batch(Sequence(1)))), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Error(Ask(Batch(Sequence(2)))), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Error(Ask(Batch(Sequence(2)))), ErrorCode::kNotEnoughReplicas) << "a lower one is outstanding";
  for (int32_t sequence = 0; sequence < 3; ++sequence) EXPECT_EQ(Ask(Batch(Sequence(sequence))).base_offset, sequence);
}

TEST_F(ProduceTest, B16LaterBatchIsNotTakenForTheFirstBehindTheRecordsOfOthers) {
  EXPECT_EQ(Ask(Batch()).base_offset, 0);
  EXPECT_EQ(Error(Ask(Batch(Sequence(1)))), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Ask(Batch(Sequence(0))).base_offset, 1);
  EXPECT_EQ(Ask(Batch(Sequence(1))).base_offset, 2);
}

TEST_F(ProduceTest, B16ExpiredProducerContinuesAfterOneRetry) {
  EXPECT_EQ(Ask(Batch(Sequence(0))).base_offset, 0);
  TopicSettings settings = cluster_.Replica(1)->log()->settings();
  settings.producer_id_expiration_ms = 1000;
  cluster_.Replica(1)->log()->SetSettings(settings);
  cluster_.Run(absl::Seconds(2));
  cluster_.Replica(1)->Retain();
  EXPECT_EQ(Error(Ask(Batch(Sequence(1)))), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Ask(Batch(Sequence(1))).base_offset, 1);
  EXPECT_EQ(Ask(Batch(Sequence(2))).base_offset, 2);
}

TEST_F(ProduceTest, B16ProducerContinuesInATopicThatWasCreatedAgain) {
  EXPECT_EQ(Ask(Batch(Sequence(0), 5)).base_offset, 0);
  Recreate(1);
  EXPECT_EQ(Error(Ask(Batch(Sequence(6)))), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Error(Ask(Batch(Sequence(5)))), ErrorCode::kNotEnoughReplicas) << "one below it may be on its way too";
  EXPECT_EQ(Ask(Batch(Sequence(0, 8))).base_offset, 0);
  EXPECT_EQ(Error(Ask(Batch(Sequence(6)))), ErrorCode::kNotEnoughReplicas) << "although the partition has a record";
  EXPECT_EQ(Ask(Batch(Sequence(5))).base_offset, 1);
  EXPECT_EQ(Ask(Batch(Sequence(6))).base_offset, 2);
  EXPECT_EQ(Error(Ask(Batch(Sequence(9)))), ErrorCode::kOutOfOrderSequenceNumber);
}

TEST_F(ProduceTest, B15MaxTimestampIsComputedBeforeTheBatchIsStored) {
  const std::string batch = Batch();
  BatchHeader unset = BatchHeader::Decode(batch);
  unset.max_timestamp = -1;
  EXPECT_EQ(Ask(EncodeBatch(unset, batch.substr(kBatchHeaderBytes))).base_offset, 0);
  EXPECT_EQ(FirstStored().max_timestamp, 1000);
  EXPECT_EQ(cluster_.Replica(1)->log()->FindTime(900, 1)->offset, 0);
}

TEST_F(ProduceTest, RefusedRecordsAreNamed) {
  Configure({{"cleanup.policy", "compact"}});
  const Entry entry = Ask(BatchBuilder().Add({}, "v", 1).Add("k", "v", 1).Add({}, "v", 1).Build());
  EXPECT_EQ(Error(entry), ErrorCode::kInvalidRecord);
  ASSERT_EQ(entry.record_errors.size(), 2u);
  EXPECT_EQ(entry.record_errors[1].batch_index, 2);
  EXPECT_THAT(entry.record_errors[1].batch_index_error_message.value_or(""), ::testing::EndsWith("partition t-0"));
  EXPECT_TRUE(cluster_.Log(1).empty());
}

TEST_F(ProduceTest, BatchesAreStoredInTheCodecOfTheTopic) {
  Configure({{"compression.type", "zstd"}});
  EXPECT_EQ(Ask(Batch(Sequence(0), 2), "t", -1).base_offset, 0);
  EXPECT_EQ(Ask(Batch(Sequence(0), 2), "t", -1).base_offset, 0) << "still recognized as a duplicate";
  EXPECT_EQ(FirstStored().codec(), Codec::kZstd);
  EXPECT_EQ(cluster_.Log(1), (std::map<int64_t, std::string>{{0, "0"}, {1, "1"}}));
}

TEST_F(ProduceTest, B15PlainBatchWaitsBehindCompressedOnesOfItsPartitionOnly) {
  cluster_.CreateTopic("other", {1});
  cluster_.Run(absl::Milliseconds(20));
  cluster_.at(1).validation.Hold();
  std::vector<Pending> sent;
  for (int32_t i = 0; i < 5; ++i)
    sent.push_back(Send(i % 2 == 0 ? Compressed("c", Sequence(i)) : Batch(Sequence(i)), "t", i == 1 ? 0 : -1));
  EXPECT_EQ(Ask(Batch(), "other").base_offset, 0);
  EXPECT_TRUE(cluster_.Log(1).empty());
  cluster_.at(1).validation.Release();
  for (size_t i = 0; i < sent.size(); ++i) EXPECT_EQ(Await(sent[i]).base_offset, static_cast<int64_t>(i));
  EXPECT_TRUE(Send(Batch())->has_value()) << "with nothing queued a plain batch is appended at once";
}

TEST_F(ProduceTest, B15BatchOfManyRecordsIsValidatedOffTheLoop) {
  const Pending sent = Send(Batch({}, 20'001));
  EXPECT_FALSE(sent->has_value());
  EXPECT_EQ(Await(sent).base_offset, 0);
}

TEST_F(ProduceTest, B15LargePlainBatchLeavesTheLoopOnlyWithSeveralThreads) {
  const std::string value(128 << 10, 'v');
  BatchBuilder builder(BatchHeader{});
  builder.Add("k", value, 1000);
  const std::string large = builder.Build();
  EXPECT_TRUE(Send(large)->has_value());

  cluster_.validation_threads = 2;
  cluster_.Crash(1);
  cluster_.Start(1);
  Recreate(1);
  EXPECT_TRUE(Send(Batch())->has_value());
  const Pending first = Send(large);
  const Pending second = Send(Batch());
  EXPECT_FALSE(first->has_value());
  EXPECT_EQ(Await(first).base_offset, 1);
  EXPECT_EQ(Await(second).base_offset, 2);
  EXPECT_EQ(cluster_.Log(1)[1], value);
}

TEST_F(ProduceTest, B15LeadershipAndTopicIdAreCheckedAgainAfterValidation) {
  for (const auto& [leader, error] :
       {std::pair(1, ErrorCode::kUnknownTopicOrPartition), std::pair(2, ErrorCode::kNotLeaderOrFollower)}) {
    cluster_.at(1).validation.Hold();
    const Pending sent = Send(Compressed("v"), "t", -1);
    Recreate(leader);
    cluster_.at(1).validation.Release();
    EXPECT_EQ(Error(Await(sent)), error);
    EXPECT_TRUE(cluster_.Log(leader).empty());
  }
}

TEST_F(ProduceTest, B15FullQueueRefusesAtOnceAndRecovers) {
  cluster_.queue_limits = {.backlog_bytes = 1000, .max_bytes = 2000};
  cluster_.Crash(1);
  cluster_.Start(1);
  cluster_.Run(absl::Milliseconds(100));
  Send(Compressed("a"));
  EXPECT_TRUE(cluster_.at(1).produce->backlogged());
  const Pending second = Send(Compressed("b"));
  const Pending third = Send(Compressed("c"));
  ASSERT_TRUE(third->has_value());
  EXPECT_EQ(Error(Await(third)), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(Await(second).base_offset, 1);
  EXPECT_FALSE(cluster_.at(1).produce->backlogged());
  EXPECT_EQ(Ask(Compressed("c")).base_offset, 2);
}

TEST(LargeBatches, ReachTheFilesOfLeaderAndFollowersInTheirReceiveBuffers) {
  ReplicaCluster cluster(1, 0);
  cluster.validation_threads = 2;
  for (const int32_t id : {1, 2}) cluster.Start(id);
  cluster.Run(absl::Milliseconds(20));
  cluster.CreateTopic("t", {1, 2});
  cluster.Run(absl::Milliseconds(100));
  uint64_t total = 0;
  // The first is validated on the loop, the second on another thread.
  for (const size_t bytes : {50'000, 500'000}) {
    const auto sent = cluster.Send(std::string(bytes, 'x'));
    ASSERT_TRUE(cluster.RunUntil([&] { return sent->acknowledged(); }));
    total += bytes;
    for (const int32_t id : {1, 2}) EXPECT_GT(cluster.disk(id).owned_bytes(), total) << "broker " << id;
  }
}

}  // namespace
}  // namespace synod::broker::handlers
