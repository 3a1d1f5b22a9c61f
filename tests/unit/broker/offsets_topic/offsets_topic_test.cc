#include "broker/cluster/offsets_topic.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/model/record_batch.h"
#include "broker/offsets_topic/requests.h"
#include "broker/protocol/wire.h"
#include "broker/slots/slot_lookup.h"
#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::offsets_topic {
namespace {

using group::Awaited;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// "g t-0=5", "g consumer range client@/10.0.0.1:all", "g t-0 deleted"
std::string TextOf(const Record& record) {
  protocol::Reader key(*record.key, false), value(record.value.value_or(""), false);
  const bool is_offset = key.I16() == 1;
  std::string text(key.String());
  if (is_offset) text += " " + TopicPartition{std::string(key.String()), key.I32()}.ToString();
  if (!record.value) return text + " deleted";
  EXPECT_EQ(value.I16(), 3);
  if (is_offset) return absl::StrCat(text, "=", value.I64());
  text.append(" ").append(value.String());
  value.I32();  // generation
  text.append(" ").append(value.NullableString().value_or("-"));
  value.NullableString();  // leader
  value.I64();             // time
  for (int32_t members = value.I32(); members > 0; --members) {
    value.String();          // member id
    value.NullableString();  // instance id
    text.append(" ").append(value.String()).append("@").append(value.String());
    value.I64();  // timeouts
    EXPECT_EQ(value.Bytes(), "m");
    text.append(":").append(value.Bytes());
  }
  EXPECT_TRUE(value.ok());
  return text;
}

struct Decoded {
  ErrorCode error = ErrorCode::kNone;
  std::vector<std::string> records;
  int64_t next_offset = 0;
  size_t topics = 0;
};

// Group "g" and its partition, which broker 1 owns at first.
class OffsetsTopicTest : public ::testing::Test, public group::CoordinatorHarness {
 protected:
  OffsetsTopicTest() {
    Put(std::string(cluster::kClusterIdPath), cluster::EncodeClusterId("cluster"));
    Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
    CreateTopic("t", 3);
    for (const int32_t id : {1, 2}) Serve(Start(id), int64_t{1} << 31);
    MoveTo(1);
  }

  void Pass(absl::Duration time = absl::Milliseconds(100)) { CoordinatorHarness::Run(time); }
  void Put(std::string path, std::string data) {
    auto write = cluster::Write::Put(std::move(path), std::move(data));
    write.make_parents = true;
    ensemble.Commit({write});
  }
  void Serve(Broker& broker, int64_t offsets_per_epoch) {
    topics_[broker.options.id.value()] = std::make_unique<Requests>(Parts{
        &broker.options, &broker.image, broker.client.get(), &clock, &loop, broker.groups.get(), offsets_per_epoch});
  }
  void Announce(int32_t id, const cluster::Features& features) {
    const std::string path = cluster::BrokerPath(BrokerId(id));
    cluster::BrokerInfo info = *cluster::DecodeBroker(ensemble.Get(path)->data, BrokerId(id), 0);
    info.features = features;
    ensemble.Commit({cluster::Write::Set(path, cluster::EncodeBroker(info, 0), -1)});
  }
  void MoveTo(int32_t owner) {
    Pass();
    for (const int32_t id : {1, 2}) Announce(id, cluster::SupportedFeatures());
    GiveGroup("g", owner_ = owner);
    Pass();
  }
  void Commit(int32_t partition, int64_t offset) {
    EXPECT_EQ(CommitOne(owner_, "g", "t", partition, offset), ErrorCode::kNone);
  }
  void RemoveOffset(int32_t partition) {
    brokers[owner_]->groups->RemoveOffsets("g", {{"t", partition}}, [](ErrorCode, const auto&) {});
    Pass();
  }

  protocol::FetchRequest Request(int64_t offset, int32_t max_bytes = 1 << 20) const {
    protocol::FetchRequest request;
    request.min_bytes = 1;
    request.max_wait_ms = 400;
    request.topics.push_back(
        {"__consumer_offsets", {}, {{.partition = slot_, .fetch_offset = offset, .partition_max_bytes = max_bytes}}});
    return request;
  }
  // The handler of stored topics knows none of them.
  Awaited<Decoded> Send(int32_t broker, protocol::FetchRequest request) {
    Awaited<Decoded> answer;
    handlers::Respond<protocol::FetchResponse> respond = [reply = answer.Reply()](const auto& response) {
      const auto& partition = response.responses.back().partitions.at(0);
      Decoded fetched{ErrorCode{partition.error_code}, {}, -1, response.responses.size()};
      if (const std::string_view batch = partition.records.value_or(""); !batch.empty()) {
        EXPECT_TRUE(ChecksumMatches(batch));
        fetched.next_offset = BatchHeader::Decode(batch).next_offset();
        RecordReader reader(batch.substr(kBatchHeaderBytes));
        for (Record record; reader.Next(&record);) fetched.records.push_back(TextOf(record));
        EXPECT_FALSE(fetched.records.empty()) << "kafka-python fails on a batch without records";
      }
      reply(fetched);
    };
    if (!topics_[broker]->Intercept({}, &request, &respond)) return answer;
    protocol::FetchResponse rest;
    for (const auto& topic : request.topics)
      rest.responses.push_back({topic.topic, {}, {{.error_code = Code(ErrorCode::kUnknownTopicOrPartition)}}});
    respond(rest);
    return answer;
  }
  ErrorCode ErrorAt(int32_t broker, int64_t offset) { return Await(Send(broker, Request(offset))).error; }
  // Continues at position_.
  std::vector<std::string> Read(int32_t max_bytes = 1 << 20) {
    const Decoded fetched = Await(Send(owner_, Request(position_, max_bytes)));
    EXPECT_EQ(fetched.error, ErrorCode::kNone);
    if (fetched.next_offset >= 0) {
      EXPECT_GT(fetched.next_offset, position_);
      position_ = fetched.next_offset;
    }
    return fetched.records;
  }
  int64_t List(int32_t broker, int64_t timestamp, ErrorCode expected = ErrorCode::kNone) {
    protocol::ListOffsetsRequest request;
    request.topics.push_back({"__consumer_offsets", {{.partition_index = slot_, .timestamp = timestamp}}});
    Awaited<protocol::ListOffsetsResponse> answer;
    handlers::Respond<protocol::ListOffsetsResponse> respond = answer.Reply();
    if (topics_[broker]->Intercept({}, &request, &respond)) respond({});
    const auto& found = Await(answer).topics.at(0).partitions.at(0);
    EXPECT_EQ(found.error_code, Code(expected));
    return found.offset;
  }

  std::map<int32_t, std::unique_ptr<Requests>> topics_;
  int32_t slot_ = slots::SlotOf("g");
  int32_t owner_ = 0;
  int64_t position_ = 0;
};

TEST_F(OffsetsTopicTest, AReaderGetsTheStateAndThenEveryChange) {
  Commit(0, 4);
  Commit(0, 5);
  Commit(1, 6);
  const int64_t zxid = ensemble.tree().zxid();
  EXPECT_THAT(Read(), ElementsAre("g t-0=5", "g t-1=6"));
  EXPECT_THAT(Read(), IsEmpty());
  EXPECT_EQ(ensemble.tree().zxid(), zxid) << "reading stores nothing";
  Commit(0, 7);
  Commit(0, 8);
  RemoveOffset(1);
  EXPECT_THAT(Read(), ElementsAre("g t-0=7", "g t-0=8", "g t-1 deleted"));
  const std::string member = MakeStable(1, "g");
  EXPECT_THAT(Read(), ElementsAre("g consumer range client@/10.0.0.1:all"));
  brokers[1]->groups->Leave("g", {{member, {}}}, [](ErrorCode, const auto&) {});
  EXPECT_THAT(Read(), ElementsAre("g consumer -"));
  brokers[1]->groups->Delete("g", [](ErrorCode) {});
  EXPECT_THAT(Read(), ElementsAre("g t-0 deleted", "g deleted"));
}

TEST_F(OffsetsTopicTest, OffsetsOfADeletedTopicGetTombstones) {
  Commit(0, 4);
  Read();
  DeleteTopic("t");
  EXPECT_THAT(Read(), ::testing::Contains("g t-0 deleted"));
}

TEST_F(OffsetsTopicTest, AWaitingFetchGetsACommitAsSoonAsItIsDurable) {
  const absl::Duration begun = loop.now();
  EXPECT_THAT(Read(), IsEmpty());
  EXPECT_EQ(loop.now() - begun, absl::Milliseconds(400));
  const auto waiting = Send(1, Request(position_));
  brokers[1]->client->Cut();
  StartCommit(1, OneOffset("g", "t", 0, 1));
  Pass();
  EXPECT_FALSE(waiting.came());
  brokers[1]->client->Heal();
  Pass();
  ASSERT_TRUE(waiting.came());
  EXPECT_THAT(waiting->records, ElementsAre("g t-0=1"));
}

TEST_F(OffsetsTopicTest, APartitionEndsAtZeroOrJustAfterItsLastRecord) {
  EXPECT_EQ(List(1, -1), 0);
  Commit(0, 5);
  Read();
  EXPECT_EQ(List(1, -1), position_);
  brokers[1]->groups->Delete("g", [](ErrorCode) {});
  Pass();
  Read();
  EXPECT_EQ(List(1, -1), position_);
  MoveTo(2);
  EXPECT_EQ(List(2, -1), 0);
  EXPECT_THAT(Read(), IsEmpty()) << "the reader keeps its position";
  Commit(0, 6);
  EXPECT_THAT(Read(), ElementsAre("g t-0=6"));
  EXPECT_EQ(List(2, -1), position_);
}

TEST_F(OffsetsTopicTest, TransactionalOffsetsAppearOnlyWhenCommitted) {
  Put("/transaction", "");
  for (const bool commits : {false, true}) {
    const group::TransactionKey key{7, commits ? 2 : 1};
    group::Commit commit = OneOffset("g", "t", 0, key.number);
    commit.admission = group::Commit::Admission{key, "/transaction", 0};
    commit.admission->history = brokers[1]->image.history().id;
    ASSERT_EQ(Await(StartCommit(1, commit)).topics[0].partitions[0].error, ErrorCode::kNone);
    EXPECT_THAT(Read(), IsEmpty());
    brokers[1]->groups->EndTransaction("g", key, commits, [](ErrorCode) {});
    Pass();
  }
  EXPECT_THAT(Read(), ElementsAre("g t-0=2"));
}

TEST_F(OffsetsTopicTest, AReaderResumesAtEachNewCoordinator) {
  Commit(0, 5);
  Read();
  for (const int32_t owner : {2, 1, 2}) {
    Commit(1, owner);
    MoveTo(owner);
    EXPECT_EQ(ErrorAt(3 - owner, position_), ErrorCode::kNotLeaderOrFollower);
    EXPECT_THAT(Read(), ElementsAre("g t-0=5", absl::StrCat("g t-1=", owner)));
  }
}

TEST_F(OffsetsTopicTest, AFormerOwnerNeitherResetsAReaderNorTellsALowerEnd) {
  Commit(0, 5);
  brokers[1]->client->HoldImage(true);
  MoveTo(2);
  Read();
  EXPECT_EQ(ErrorAt(1, position_), ErrorCode::kNotLeaderOrFollower);
  List(1, -1, ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(ErrorAt(2, position_ + 1), ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(ErrorAt(2, -1), ErrorCode::kOffsetOutOfRange);
}

TEST_F(OffsetsTopicTest, AnIdleLogIsDroppedAndAMissedDeletionIsOutOfRange) {
  Commit(0, 5);
  Commit(1, 6);
  Read();
  Pass(3 * SlotLogs::kSweepInterval);
  EXPECT_THAT(Read(), ElementsAre("g t-0=5", "g t-1=6"));
  RemoveOffset(0);
  Pass(3 * SlotLogs::kSweepInterval);
  EXPECT_EQ(ErrorAt(1, std::exchange(position_, 0)), ErrorCode::kOffsetOutOfRange);
  EXPECT_THAT(Read(), ElementsAre("g t-1=6"));
  MoveTo(2);
  RemoveOffset(1);
  EXPECT_EQ(ErrorAt(2, position_), ErrorCode::kOffsetOutOfRange);
}

TEST_F(OffsetsTopicTest, OffsetsRiseAcrossARestore) {
  Commit(0, 5);
  sim::MemoryTree backup = ensemble.tree();
  for (const int32_t owner : {2, 1, 2}) MoveTo(owner);
  Commit(0, 9);
  Read();
  backup.Jump(int64_t{60'000'000} * 4'096'000, 1000);
  ensemble.Restore(std::move(backup));
  MoveTo(1);  // with an epoch of the lost history
  EXPECT_EQ(ErrorAt(1, position_), ErrorCode::kNotLeaderOrFollower);
  Pass();
  EXPECT_THAT(Read(), ElementsAre("g t-0=5"));
}

TEST_F(OffsetsTopicTest, TheOwnerRaisesTheEpochBeforeItsOffsetsRunOut) {
  Serve(*brokers[1], 2);
  Read();
  for (const int64_t offset : {1, 2, 3}) Commit(0, offset);
  EXPECT_EQ(ErrorAt(1, position_), ErrorCode::kNotLeaderOrFollower);
  Pass();
  EXPECT_THAT(Read(), ElementsAre("g t-0=3"));
  EXPECT_EQ(position_, (int64_t{2} << 32) + 1);
}

TEST_F(OffsetsTopicTest, SmallFetchesAndLookupsByTimeFindEachRecord) {
  Commit(0, 5);
  Pass();
  const int64_t between = clock.WallMillis();
  Commit(1, 6);
  EXPECT_EQ(List(1, -2), 0);
  EXPECT_THAT(Read(1), ElementsAre("g t-0=5"));
  EXPECT_EQ(List(1, between), position_);
  EXPECT_EQ(List(1, -3), position_);
  EXPECT_THAT(Read(-1), ElementsAre("g t-1=6"));
  EXPECT_EQ(List(1, between + 1000), -1);
  for (const int32_t missing : {-1, cluster::kGroupSlots}) {
    slot_ = missing;
    EXPECT_EQ(ErrorAt(1, 0), ErrorCode::kUnknownTopicOrPartition);
    List(1, -1, ErrorCode::kUnknownTopicOrPartition);
  }
}

TEST_F(OffsetsTopicTest, ItIsFetchedByIdAndBesideOtherTopics) {
  Commit(0, 5);
  protocol::FetchRequest request = Request(0);
  request.topics.push_back({"", cluster::OffsetsTopic().id, request.topics[0].partitions});
  request.topics[0].topic = "t";
  const Decoded fetched = Await(Send(1, request));
  EXPECT_THAT(fetched.records, ElementsAre("g t-0=5"));
  EXPECT_EQ(fetched.topics, 2);
}

TEST_F(OffsetsTopicTest, ItYieldsToAnOldBrokerAndToAUsersTopic) {
  const cluster::ClusterImage& image = brokers[1]->image;
  EXPECT_EQ(cluster::ReadableTopic(image, "__consumer_offsets"), &cluster::OffsetsTopic());
  EXPECT_EQ(cluster::OffsetsTopicWithLeaders(image).partitions[slot_].state->leader, BrokerId(1));
  Announce(2, {});
  Pass();
  EXPECT_EQ(cluster::ReadableTopic(image, cluster::OffsetsTopic().id, nullptr), nullptr);
  EXPECT_EQ(ErrorAt(1, 0), ErrorCode::kUnknownTopicOrPartition);
  CreateTopic("__consumer_offsets", 2);
  MoveTo(1);
  EXPECT_EQ(cluster::ReadableTopic(image, "__consumer_offsets")->partitions.size(), 2);
  EXPECT_EQ(ErrorAt(1, 0), ErrorCode::kUnknownTopicOrPartition);
}

TEST(CompactedLog, ReplacedRecordsAreBounded) {
  CompactedLog log;
  for (int i = 0; i < 1000; ++i) log.Append("key", std::string(1000, 'v'), i);
  const std::string all = log.Read(0, SIZE_MAX, true);
  EXPECT_LT(all.size(), CompactedLog::kReplacedBytes + 2000);
  EXPECT_EQ(BatchHeader::Decode(all).next_offset(), 1000);
  EXPECT_TRUE(log.CanResumeAt(1));
  EXPECT_EQ(log.Read(0, 500, false), "");
}

TEST(CompactedLog, ExpiredTombstonesStopOnlyReadersThatMissedThem) {
  CompactedLog log;
  log.Append("kept", "value", 0);
  for (size_t i = 0; i <= CompactedLog::kKeptTombstones; ++i) log.Append(absl::StrCat(i), std::nullopt, 0);
  const int64_t end = log.end_offset();
  log.ExpireTombstones();
  EXPECT_TRUE(log.CanResumeAt(1));
  log.ExpireTombstones();
  EXPECT_FALSE(log.CanResumeAt(end - 1));
  EXPECT_TRUE(log.CanResumeAt(end));
  const BatchHeader all = BatchHeader::Decode(log.Read(0, SIZE_MAX, true));
  EXPECT_EQ(all.record_count, 1);
  EXPECT_TRUE(log.CanResumeAt(all.base_offset));
}

}  // namespace
}  // namespace synod::broker::offsets_topic
