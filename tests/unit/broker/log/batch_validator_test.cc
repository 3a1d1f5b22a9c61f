// B15: every record of a produced batch is read, and the batch is refused or corrected.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <lz4frame.h>

#include "broker/log/client_batch.h"
#include "broker/log/compression/compression.h"
#include "tests/support/hex.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

class BatchValidatorTest : public ::testing::Test {
 protected:
  static constexpr Codec kAll[] = {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd};

  // `body` as it stands, under a header that names `codec` and counts `count` records.
  static std::string Framed(Codec codec, std::string_view body, int32_t count = 1, int64_t max_timestamp = kNow) {
    BatchHeader fields = From(3, 1, 40);
    fields.attributes = static_cast<int16_t>(codec);
    fields.record_count = count;
    fields.last_offset_delta = count - 1;
    fields.base_timestamp = kNow;
    fields.max_timestamp = max_timestamp;
    return EncodeBatch(fields, body);
  }
  static std::string Packed(Codec codec, std::string_view records, int32_t count = 1, int64_t max_timestamp = kNow) {
    return Framed(codec, Compress(codec, records), count, max_timestamp);
  }
  static std::string OneRecord(std::string_view value) { return BatchBuilder().Add("k", value, kNow).records(); }
  static std::string RecordsOf(const std::string& batch) {
    std::string buffer;
    std::string_view records;
    EXPECT_TRUE(ChecksumMatches(batch) && UnpackRecords(batch, &buffer, &records).ok());
    return std::string(records);
  }
  static std::string Lz4Frame(const std::string& in, const LZ4F_frameInfo_t& frame) {
    LZ4F_preferences_t preferences{};
    preferences.frameInfo = frame;
    std::string out(LZ4F_compressFrameBound(in.size(), &preferences), '\0');
    out.resize(LZ4F_compressFrame(out.data(), out.size(), in.data(), in.size(), &preferences));
    return out;
  }
  ValidatedBatch Validate(const std::string& batch) { return validator_.Validate(batch, {"t", 0}, settings_, kNow); }
  void ExpectRefused(const std::string& batch, const std::string& reason) {
    const ValidatedBatch result = Validate(batch);
    EXPECT_EQ(result.error, ErrorCode::kInvalidRecord) << reason;
    EXPECT_THAT(result.message, ::testing::HasSubstr(reason));
  }

  TopicSettings settings_;
  BatchValidator validator_;
};

TEST_F(BatchValidatorTest, B15MalformedRecordsAreRefusedInEveryCodec) {
  // Length, attributes, timestamp delta, offset delta, key, value, headers; varints are zigzag-encoded.
  const std::string good = "0c000000010100";
  const std::tuple<std::string, int32_t, std::string> cases[] = {
      {"", 1, "the batch has 0"},
      {good, 2, "the batch has 1"},
      {good + good, 1, "7 bytes remain"},
      {good + "00", 1, "1 bytes remain"},
      {"0e000000010100", 1, "its length"},
      {"01", 1, "its length"},
      {"8c8080808000000000010100", 1, "its length"},  // an int of six bytes
      {"0c008080808080", 1, "timestamp delta"},
      {"0c000001010100", 1, "offset delta"},
      {"0c000000080100", 1, "its key"},
      {"0c000000030100", 1, "its key"},
      {"0c000000010400", 1, "its value"},
      {"0a0000000101", 1, "number of headers"},
      {"0c000000010101", 1, "number of headers"},
      {"0c000000010102", 1, "header key"},
      {"100000000101020101", 1, "header key"},
      {"100000000101020002", 1, "header value"},
      {"0e00000001010000", 1, "longer than its fields"},
  };
  for (const Codec codec : kAll) {
    for (const auto& [hex, count, reason] : cases) ExpectRefused(Packed(codec, BytesOfHex(hex), count), reason);
    const ValidatedBatch accepted = Validate(Packed(codec, BytesOfHex(good)));
    EXPECT_EQ(accepted.error, ErrorCode::kNone) << accepted.message;
    EXPECT_EQ(accepted.rewritten, "");
  }
}

TEST_F(BatchValidatorTest, B15MaxTimestampIsTheLargestOfTheRecords) {
  const std::string records = BatchBuilder().Add("a", "v", kNow).Add("b", "v", kNow + 9).Add("c", "v", 5).records();
  for (const Codec codec : kAll) {
    for (const int64_t claimed : {int64_t{-1}, kNow, INT64_MAX})
      EXPECT_EQ(Validate(Packed(codec, records, 3, claimed)).rewritten, Packed(codec, records, 3, kNow + 9));
  }
}

TEST_F(BatchValidatorTest, WrongOffsetDeltasAreRefusedIfPlainAndRenumberedIfCompressed) {
  const std::string twice = OneRecord("a") + OneRecord("b");
  ExpectRefused(Packed(Codec::kNone, twice, 2), "offset delta 0; expected 1");
  EXPECT_EQ(RecordsOf(Validate(Packed(Codec::kGzip, twice, 2)).rewritten),
            BatchBuilder().Add("k", "a", kNow).Add("k", "b", kNow).records());
}

TEST_F(BatchValidatorTest, DamagedCompressionIsRefusedAndDoesNotAffectTheNextBatch) {
  const std::string records = OneRecord(std::string(100'000, 'v'));
  for (const Codec codec : {Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    const std::string body = Compress(codec, records);
    for (const std::string& bad : {records, body.substr(0, body.size() - 1), body + "x", std::string()}) {
      EXPECT_EQ(Validate(Framed(codec, bad)).error, ErrorCode::kInvalidRecord) << CodecName(codec);
      EXPECT_EQ(Validate(Framed(codec, body)).error, ErrorCode::kNone) << CodecName(codec);
    }
  }
}

TEST_F(BatchValidatorTest, B15Lz4FramesThatJavaCannotReadAreRefused) {
  const std::string records = OneRecord(std::string(100'000, 'v'));
  ExpectRefused(Framed(Codec::kLz4, Lz4Frame(records, {.blockMode = LZ4F_blockLinked})), "linked blocks");
  ExpectRefused(Framed(Codec::kLz4, Lz4Frame(records, {.blockMode = LZ4F_blockIndependent, .dictID = 7})),
                "dictionary");
  const std::string frame = Compress(Codec::kLz4, records);
  ExpectRefused(Framed(Codec::kLz4, BytesOfHex("502a4d1800000000") + frame), "do not begin");
  ExpectRefused(
      Framed(Codec::kLz4, Compress(Codec::kLz4, records.substr(0, 9)) + Compress(Codec::kLz4, records.substr(9))),
      "follow the end");
  const std::string empty_block = BytesOfHex("00000080");
  ExpectRefused(Framed(Codec::kLz4, std::string(frame).insert(7, empty_block)), "empty block");
  EXPECT_EQ(Validate(Framed(Codec::kLz4, std::string(frame).insert(frame.size() - 4, empty_block))).message, "");
  const std::string with_options = Lz4Frame(records, {.blockSizeID = LZ4F_max4MB,
                                                      .blockMode = LZ4F_blockIndependent,
                                                      .contentChecksumFlag = LZ4F_contentChecksumEnabled,
                                                      .contentSize = records.size(),
                                                      .blockChecksumFlag = LZ4F_blockChecksumEnabled});
  EXPECT_EQ(Validate(Framed(Codec::kLz4, with_options)).message, "");
}

TEST_F(BatchValidatorTest, SnappyAndZstdFramingThatJavaCannotReadIsRefused) {
  std::string snappy = Compress(Codec::kSnappy, OneRecord("v"));
  snappy[11] = 0;
  ExpectRefused(Framed(Codec::kSnappy, snappy), "version below 1");
  // Magic, flags, window descriptor, and one raw block that holds a record of 7 bytes.
  const auto zstd = [](const std::string& window) {
    return Framed(Codec::kZstd, BytesOfHex("28b52ffd00" + window + "390000" + "0c000000010100"));
  };
  EXPECT_EQ(Validate(zstd("58")).message, "");
  ExpectRefused(zstd("89"), "window");
}

TEST_F(BatchValidatorTest, B15DecompressionIsBounded) {
  // A zstd frame of run-length blocks, each 4 bytes for 128 KiB.
  std::string bomb = BytesOfHex("28b52ffd0058");
  for (size_t size = 0; size < kMaxUnpackedBytes; size += 128 << 10) bomb += BytesOfHex("02001000");
  bomb += BytesOfHex("03001000");
  EXPECT_EQ(Validate(Framed(Codec::kZstd, bomb)).error, ErrorCode::kMessageTooLarge);
  settings_.max_decompressed_message_bytes = 1000;
  const std::string large = OneRecord(std::string(1000, 'v'));
  ExpectRefused(Packed(Codec::kLz4, large), "max.decompressed.message.bytes");
  EXPECT_EQ(Validate(Packed(Codec::kNone, large)).error, ErrorCode::kNone);
}

TEST_F(BatchValidatorTest, OneWithLittleMemoryLeavesLargeBatchesAndHighLevelsToAnother) {
  const auto needs_memory = [this](Codec codec, size_t bytes) {
    const std::string batch = Packed(codec, OneRecord(std::string(bytes, 'v')));
    const ValidatedBatch result = BatchValidator(400'000).Validate(batch, {"t", 0}, settings_, kNow);
    EXPECT_EQ(result.error, result.needs_memory ? ErrorCode::kMessageTooLarge : ErrorCode::kNone);
    return result.needs_memory;
  };
  for (const Codec codec : kAll) {
    EXPECT_FALSE(needs_memory(codec, 90'000));
    EXPECT_EQ(needs_memory(codec, 110'000), codec != Codec::kNone);
  }
  settings_.compression = Codec::kZstd;
  EXPECT_FALSE(needs_memory(Codec::kLz4, 90'000));
  settings_.compression_zstd_level = 19;
  EXPECT_TRUE(needs_memory(Codec::kLz4, 90'000));
}

TEST_F(BatchValidatorTest, ResponseNamesALimitedNumberOfRecords) {
  settings_.compact = true;
  BatchBuilder builder;
  for (int i = 0; i < 500; ++i) builder.Add(std::nullopt, "v", kNow);
  const ValidatedBatch result = Validate(builder.Build());
  EXPECT_EQ(result.record_errors.size(), ValidatedBatch::kRecordErrorsMax);
  EXPECT_THAT(result.message, ::testing::HasSubstr("500 record errors"));
}

TEST_F(BatchValidatorTest, EveryCodecIsRecompressedToEveryOther) {
  const std::string records = OneRecord(std::string(70'000, 'v'));
  for (const Codec from : kAll) {
    for (const Codec to : kAll) {
      settings_.compression = to;
      EXPECT_EQ(Validate(Packed(from, records)).rewritten, from == to ? "" : Packed(to, records));
    }
  }
  settings_.compression = Codec::kNone;
  settings_.max_message_bytes = 10'000;
  EXPECT_EQ(Validate(Packed(Codec::kZstd, records)).error, ErrorCode::kMessageTooLarge);
}

TEST_F(BatchValidatorTest, CompressionLevelsTakeEffect) {
  std::string text;
  for (int i = 0; i < 5000; ++i) absl::StrAppend(&text, "order ", i * i % 1009, " of ", i % 13, ";");
  const std::string batch = Packed(Codec::kNone, OneRecord(text));
  const auto size = [&](Codec codec, int32_t* level, int32_t value) {
    settings_.compression = codec;
    *level = value;
    const std::string rewritten = Validate(batch).rewritten;
    EXPECT_EQ(RecordsOf(rewritten), OneRecord(text));
    return rewritten.size();
  };
  EXPECT_LT(size(Codec::kGzip, &settings_.compression_gzip_level, 9),
            size(Codec::kGzip, &settings_.compression_gzip_level, 1));
  EXPECT_LT(size(Codec::kLz4, &settings_.compression_lz4_level, 17),
            size(Codec::kLz4, &settings_.compression_lz4_level, 9));
  EXPECT_LT(size(Codec::kZstd, &settings_.compression_zstd_level, 9),
            size(Codec::kZstd, &settings_.compression_zstd_level, -50));
}

// Releases that did not read records have stored such batches.
TEST_F(BatchValidatorTest, UnreadableBatchesOnDiskStopNeitherCompactionNorTimeLookups) {
  LogHarness h;
  h.settings.compact = true;
  h.settings.delete_old = false;
  h.settings.segment_bytes = 1000;
  h.Open();
  const std::string record = OneRecord("old");
  h.Append(BatchBuilder().Add("k", "first", kNow - 1).Build());
  for (const std::string& batch : {Framed(Codec::kGzip, record), Framed(Codec::kNone, record.substr(0, 8)),
                                   Framed(Codec::kNone, record + "\xff", 3), Framed(Codec::kZstd, "")}) {
    BatchHeader fields = BatchHeader::Decode(batch);
    fields.producer_id = -1;
    ASSERT_EQ(h.Append(EncodeBatch(fields, batch.substr(kBatchHeaderBytes))).error, ErrorCode::kNone);
  }
  for (int i = 0; i < 60; ++i) h.Append(MakeBatch(1, "v", kNow + 10 + i));
  EXPECT_EQ(h.log->FindTime(kNow, INT64_MAX)->offset, 1);
  EXPECT_EQ(h.log->FindTime(kNow + 10, INT64_MAX)->offset, 7);
  const int64_t before = h.log->size_bytes();
  h.log->WantCheckpoint();
  h.Sync();
  auto compaction = h.log->BeginCompaction(h.log->end_offset(), kNow);
  ASSERT_TRUE(compaction.has_value());
  ASSERT_TRUE(h.Install(*compaction, compaction->run()).ok());
  EXPECT_LT(h.log->size_bytes(), before / 2);
  EXPECT_THAT(h.Ranges(0), ::testing::IsSupersetOf({"0-0", "1-1", "2-2", "3-5", "6-6"}));
  EXPECT_EQ(h.log->damaged_from(), -1);
}

}  // namespace
}  // namespace synod::broker::log
