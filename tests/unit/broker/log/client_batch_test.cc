// What a leader takes from clients: specification sections 11 (steps 3 to 8) and 12.3.
#include "broker/log/client_batch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/log/compression/compression.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

ValidatedBatch Validated(const std::string& bytes, const TopicSettings& settings = {}) {
  return BatchValidator().Validate(bytes, {"t", 0}, settings, kNow);
}

ErrorCode Refusal(const std::string& bytes, const TopicSettings& settings = {}) {
  const ValidatedBatch result = Validated(bytes, settings);
  EXPECT_EQ(result.error == ErrorCode::kNone, result.message.empty());
  return result.error;
}

// With one field of the header changed, and the checksum right.
template <typename Change>
std::string Changed(Change change) {
  const std::string batch = MakeBatch(3);
  BatchHeader header = BatchHeader::Decode(batch);
  change(&header);
  return EncodeBatch(header, std::string_view(batch).substr(kBatchHeaderBytes));
}

TEST(ClientBatch, Section11EveryFaultHasItsError) {
  const std::string good = MakeBatch(3);
  EXPECT_EQ(Refusal(good), ErrorCode::kNone);
  EXPECT_EQ(Refusal(""), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(good + good), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(good.substr(0, good.size() - 1)), ErrorCode::kCorruptMessage);
  std::string flipped = good;
  flipped.back() ^= 1;
  EXPECT_EQ(Refusal(flipped), ErrorCode::kCorruptMessage);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->magic = 1; })), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->base_offset = 5; })), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->last_offset_delta = 3; })), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->record_count = 0, h->last_offset_delta = -1; })),
            ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->attributes = BatchHeader::kControl; })), ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->attributes = BatchHeader::kTransactional; })),
            ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->attributes = BatchHeader::kDeleteHorizon; })),
            ErrorCode::kInvalidRecord);
  EXPECT_EQ(Refusal(Changed([](BatchHeader* h) { h->producer_id = 4; })), ErrorCode::kInvalidRecord);
  TopicSettings settings;
  settings.max_message_bytes = static_cast<int32_t>(good.size()) - 1;
  EXPECT_EQ(Refusal(good, settings), ErrorCode::kMessageTooLarge);
  settings = {};
  settings.segment_bytes = static_cast<int64_t>(good.size()) - 1;
  EXPECT_EQ(Refusal(good, settings), ErrorCode::kRecordListTooLarge);
}

// Compaction would give the batch more offsets than it has, and all behind it would be taken for damaged.
TEST(ClientBatch, RecordsOfACompactedTopicAreNumberedFromZero) {
  TopicSettings settings;
  settings.compact = true;
  BatchBuilder builder(BatchHeader{});
  Record record;
  record.key = "k";
  record.value = "v";
  record.headers = std::string_view("\0", 1);
  builder.AddAt(0, kNow, record);
  builder.AddAt(5, kNow, record);
  BatchHeader header = builder.header();
  header.last_offset_delta = 1;
  EXPECT_EQ(Refusal(EncodeBatch(header, builder.records()), settings), ErrorCode::kInvalidRecord);
}

TEST(ClientBatch, Section11CompactedTopicsNeedKeysAndSayWhichRecordHasNone) {
  TopicSettings settings;
  settings.compact = true;
  for (Codec codec : {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    BatchHeader fields;
    fields.attributes = static_cast<int16_t>(codec);
    BatchBuilder builder(fields);
    builder.Add("k", "v", kNow).Add(std::nullopt, "v", kNow);
    const std::string batch = EncodeBatch(builder.header(), Compress(codec, builder.records()));
    EXPECT_EQ(Refusal(batch), ErrorCode::kNone);
    const ValidatedBatch refused = Validated(batch, settings);
    EXPECT_EQ(refused.error, ErrorCode::kInvalidRecord);
    ASSERT_EQ(refused.record_errors.size(), 1u);
    EXPECT_EQ(refused.record_errors[0].index, 1);
  }
}

TEST(ClientBatch, Section11TimestampsAreBoundedWhereTheTopicSaysSo) {
  TopicSettings settings;
  settings.message_timestamp_after_max_ms = 1000;
  EXPECT_EQ(Refusal(MakeBatch(1, "v", kNow + 1000), settings), ErrorCode::kNone);
  EXPECT_EQ(Refusal(MakeBatch(1, "v", kNow + 1001), settings), ErrorCode::kInvalidTimestamp);
  EXPECT_EQ(Refusal(MakeBatch(1, "v", 0), settings), ErrorCode::kNone);
  settings.message_timestamp_before_max_ms = 1000;
  EXPECT_EQ(Refusal(MakeBatch(1, "v", 0), settings), ErrorCode::kInvalidTimestamp);
  EXPECT_EQ(Refusal(MakeBatch(1, "v", -1), settings), ErrorCode::kNone) << "-1 is no timestamp";
  settings.log_append_time = true;
  EXPECT_EQ(Refusal(MakeBatch(1, "v", 0), settings), ErrorCode::kNone);
}

TEST(ClientBatch, RefusedBatchesChangeNothing) {
  LogHarness h;
  h.Open();
  EXPECT_EQ(h.Append(MakeBatch(1) + "x").error, ErrorCode::kInvalidRecord);
  EXPECT_EQ(h.log->end_offset(), 0);
  EXPECT_EQ(h.log->size_bytes(), 0);
}

TEST(ClientBatch, Section10AppendTimeIsTheBrokers) {
  LogHarness h;
  h.settings.log_append_time = true;
  h.Open();
  h.now = kNow + 777;
  const Appended appended = h.Append(MakeBatch(2, "v", 5, From(9, 0, 0)));
  EXPECT_EQ(appended.append_time_ms, kNow + 777);
  EXPECT_TRUE(ChecksumMatches(h.Read(0)));
  EXPECT_EQ(h.log->FindTime(kNow + 777, 2)->offset, 0);
  h.now += 5;
  const Appended again = h.Append(MakeBatch(2, "v", 5, From(9, 0, 0)));
  EXPECT_TRUE(again.duplicate);
  EXPECT_EQ(again.append_time_ms, kNow + 777);
}

// ---- section 12.3 ----

TEST(Idempotence, Section12Rule1KnownBatchesAreAnsweredWithTheirFirstOffset) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 7; ++i) EXPECT_EQ(h.Append(MakeBatch(2, "v", kNow, From(9, 0, 2 * i))).base_offset, 2 * i);
  for (int i = 2; i < 7; ++i) {
    const Appended again = h.Append(MakeBatch(2, "v", kNow, From(9, 0, 2 * i)));
    EXPECT_EQ(again.error, ErrorCode::kNone);
    EXPECT_TRUE(again.duplicate);
    EXPECT_EQ(again.base_offset, 2 * i);
    EXPECT_EQ(again.last_offset, 2 * i + 1);
  }
  EXPECT_EQ(h.Append(MakeBatch(2, "v", kNow, From(9, 0, 2))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h.log->end_offset(), 14);
}

TEST(Idempotence, Section12Rules2To4EpochsAndGaps) {
  LogHarness h;
  h.Open();
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 3, 0))).error, ErrorCode::kNone);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 2, 1))).error, ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 3, 2))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 4, 1))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 4, 0))).error, ErrorCode::kNone);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 4, 1))).error, ErrorCode::kNone);
}

TEST(Idempotence, UnknownProducerBeginsAtAnySequence) {
  LogHarness h;
  h.Open();
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 5))).error, ErrorCode::kNone);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 7))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(10, 0, 17))).error, ErrorCode::kNone);
}

TEST(Idempotence, SequencesWrap) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(1));
  EXPECT_EQ(h.Append(MakeBatch(3, "v", kNow, From(9, 0, INT32_MAX - 1))).error, ErrorCode::kNone);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 1))).error, ErrorCode::kNone);
}

TEST(Idempotence, Section12FollowersAndRestartsKnowTheSame) {
  LogHarness h;
  h.settings.segment_bytes = 1000;
  h.Open();
  for (int i = 0; i < 40; ++i) h.Append(MakeBatch(2, "v", kNow, From(9 + i % 3, 0, i / 3 * 2)));
  LogHarness follower;
  follower.Open();
  ASSERT_TRUE(follower.log->AppendAsFollower(h.Read(0), kNow).ok());
  h.Sync();  // with a checkpoint
  h.Append(MakeBatch(2, "v", kNow, From(10, 0, 26)));
  h.Sync();  // without
  h.Crash();
  h.Open();
  for (LogHarness* each : {&h, &follower}) {
    EXPECT_TRUE(each->Append(MakeBatch(2, "v", kNow, From(9, 0, 26))).duplicate);
    EXPECT_TRUE(each->Append(MakeBatch(2, "v", kNow, From(11, 0, 18))).duplicate);
    EXPECT_EQ(each->Append(MakeBatch(2, "v", kNow, From(11, 0, 30))).error, ErrorCode::kOutOfOrderSequenceNumber);
  }
  EXPECT_TRUE(h.Append(MakeBatch(2, "v", kNow, From(10, 0, 26))).duplicate);
  EXPECT_FALSE(follower.Append(MakeBatch(2, "v", kNow, From(10, 0, 26))).duplicate);
}

TEST(Idempotence, TruncationTakesBackWhatItCut) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 8; ++i) h.Append(MakeBatch(1, "v", kNow, From(9, 0, i)));
  h.Sync();
  ASSERT_TRUE(h.log->TruncateTo(3).ok());  // all that was remembered of the producer is gone
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 4))).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 3))).error, ErrorCode::kNone);
  EXPECT_EQ(h.log->end_offset(), 4);
}

TEST(Idempotence, SilentProducersAreForgotten) {
  LogHarness h;
  h.settings.producer_id_expiration_ms = 1000;
  h.settings.retention_ms = -1;
  h.Open();
  h.Append(MakeBatch(1, "v", kNow, From(9, 0, 0)));
  ASSERT_TRUE(h.log->Retain(1, kNow + 1000).ok());
  EXPECT_TRUE(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 0))).duplicate);
  ASSERT_TRUE(h.log->Retain(1, kNow + 1001).ok());
  EXPECT_FALSE(h.Append(MakeBatch(1, "v", kNow, From(9, 0, 0))).duplicate);
}

TEST(ClientBatch, TheTopicDecidesTheTimestampType) {
  const std::string marked = Changed([](BatchHeader* h) { h->attributes = BatchHeader::kAppendTime; });
  EXPECT_EQ(Validated(marked).rewritten, MakeBatch(3));
  EXPECT_EQ(Refusal(marked, {.log_append_time = true}), ErrorCode::kInvalidTimestamp);
}

}  // namespace
}  // namespace synod::broker::log
