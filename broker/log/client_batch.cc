#include "broker/log/client_batch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::log {
namespace {

// A larger buffer is freed after use, and more records than this are compressed at the default level: the high levels
// would take minutes and gigabytes.
constexpr size_t kUsualRecordsBytes = 16 << 20;
// Renumbering makes another, larger copy of the records.
constexpr size_t kRenumberedBytesMax = 64 << 20;
// The memory for one byte of records: with the codec's window and a rewritten copy; with the tables of zstd's higher
// levels.
constexpr size_t kMemoryPerByte = 4;
constexpr size_t kMemoryPerByteOfHighZstd = 32;
constexpr int kDefaultZstdLevel = 3;

Appended Refuse(ErrorCode error, std::string message) {
  Appended refused;
  refused.error = error;
  refused.message = std::move(message);
  return refused;
}

// Step 5.
std::optional<Appended> RefuseSize(size_t size, const TopicSettings& settings) {
  const auto bytes = static_cast<int64_t>(size);
  if (bytes > settings.max_message_bytes) {
    return Refuse(ErrorCode::kMessageTooLarge,
                  absl::StrCat("the batch has ", bytes, " bytes; max.message.bytes is ", settings.max_message_bytes));
  }
  if (bytes > settings.segment_bytes) {
    return Refuse(ErrorCode::kRecordListTooLarge,
                  absl::StrCat("the batch has ", bytes, " bytes; segment.bytes is ", settings.segment_bytes));
  }
  return std::nullopt;
}

// Step 7, and what we do not offer.
std::optional<Appended> RefuseHeader(const BatchHeader& batch, const TopicSettings& settings) {
  if ((batch.attributes & BatchHeader::kControl) != 0)
    return Refuse(ErrorCode::kInvalidRecord, "clients must not write control batches");
  if (batch.transactional() && batch.producer_id < 0)
    return Refuse(ErrorCode::kInvalidRecord, "a transactional batch must have a producer id");
  if ((batch.attributes & BatchHeader::kDeleteHorizon) != 0)
    return Refuse(ErrorCode::kInvalidRecord, "clients must not set a delete horizon");
  if (batch.append_time() && settings.log_append_time)
    return Refuse(ErrorCode::kInvalidTimestamp, "clients must not set the timestamp type LogAppendTime");
  if (batch.base_offset != 0) return Refuse(ErrorCode::kInvalidRecord, "the base offset of a produced batch must be 0");
  if (batch.record_count < 1 || batch.record_count != batch.last_offset_delta + int64_t{1}) {
    return Refuse(ErrorCode::kInvalidRecord, "a batch must have at least one record, and as many records as offsets");
  }
  if (batch.producer_id >= 0 && (batch.base_sequence < 0 || batch.producer_epoch < 0)) {
    return Refuse(ErrorCode::kInvalidRecord,
                  "a batch with a producer id must have a producer epoch and a sequence number");
  }
  if (const std::string_view fault = batch.Fault(); !fault.empty())
    return Refuse(ErrorCode::kInvalidRecord, std::string(fault));
  return std::nullopt;
}

// Steps 3 and 5: `bytes` is exactly one batch, of a size that the topic allows.
std::optional<Appended> RefuseFraming(std::string_view bytes, const TopicSettings& settings) {
  constexpr size_t kMagicAt = 16;
  if (bytes.size() > kMagicAt && bytes[kMagicAt] != 2)
    return Refuse(ErrorCode::kInvalidRecord, "only record batches with magic 2 are supported");
  if (bytes.size() < kBatchHeaderBytes)
    return Refuse(ErrorCode::kInvalidRecord, "the records do not contain a complete batch");
  const BatchHeader batch = BatchHeader::Decode(bytes);
  if (batch.batch_length < 0 || batch.size_bytes() > bytes.size())
    return Refuse(ErrorCode::kCorruptMessage, "the batch is truncated");
  if (batch.size_bytes() < bytes.size())
    return Refuse(ErrorCode::kInvalidRecord, "a Produce request must have exactly one batch per partition");
  return RefuseSize(bytes.size(), settings);
}

ValidatedBatch Invalid(ErrorCode error, std::string message) { return {.error = error, .message = std::move(message)}; }

ValidatedBatch NeedsMemory(size_t bytes_read) {
  return {.error = ErrorCode::kMessageTooLarge, .bytes_read = bytes_read, .needs_memory = true};
}

// One pass over the records of a batch. The messages about single records are those of Kafka's LogValidator.
class RecordScan {
 public:
  RecordScan(const BatchHeader& batch, const TopicPartition& partition, const TopicSettings& settings, int64_t now_ms)
      : batch_(batch), partition_(partition), settings_(settings) {
    if (settings.log_append_time) return;
    if (settings.message_timestamp_before_max_ms != INT64_MAX)
      earliest_ = now_ms - settings.message_timestamp_before_max_ms;
    if (settings.message_timestamp_after_max_ms < INT64_MAX - now_ms)
      latest_ = now_ms + settings.message_timestamp_after_max_ms;
  }

  ValidatedBatch Run(std::string_view records) {
    const bool compressed = batch_.codec() != Codec::kNone;
    const size_t record_bytes_max =
        compressed ? static_cast<size_t>(settings_.max_decompressed_message_bytes) : SIZE_MAX;
    RecordReader reader(records);
    Record record;
    for (int32_t index = 0; index < batch_.record_count; ++index) {
      if (!reader.Next(&record)) return Unreadable(reader, index);
      const int64_t timestamp = record.timestamp(batch_);
      max_timestamp_ = std::max(max_timestamp_, timestamp);
      numbered_ = numbered_ && record.offset_delta == index;
      if (settings_.compact && !record.key) {
        Note(index, "Compacted topic cannot accept message without key in topic partition ", partition_.topic, "-",
             partition_.partition);
      } else if ((timestamp < earliest_ || timestamp > latest_) && timestamp != kNoTimestamp) {
        bad_timestamp_ = true;
        Note(index, "Timestamp ", timestamp, " of message with offset ", record.offset_delta,
             " is out of range. The timestamp should be within [", earliest_, ", ", latest_, "]");
      } else if (record.length > record_bytes_max) {
        Note(index, "The record has ", record.length, " bytes after decompression; max.decompressed.message.bytes is ",
             record_bytes_max);
      } else if (record.offset_delta != index && !compressed) {
        Note(index, "The record has the offset delta ", record.offset_delta, "; expected ", index);
      }
    }
    if (reader.remaining() != 0) {
      return Invalid(ErrorCode::kInvalidRecord, absl::StrCat("Incorrect declared batch size: ", reader.remaining(),
                                                             " bytes remain after ", batch_.record_count, " records"));
    }
    return error_count_ == 0 ? ValidatedBatch{} : Rejected();
  }

  int64_t max_timestamp() const { return max_timestamp_; }
  // Whether the offset deltas count from 0.
  bool numbered() const { return numbered_; }

 private:
  static constexpr int64_t kNoTimestamp = -1;

  template <typename... Pieces>
  void Note(int32_t index, const Pieces&... pieces) {
    if (++error_count_ <= ValidatedBatch::kRecordErrorsMax) errors_.push_back({index, absl::StrCat(pieces...)});
  }

  ValidatedBatch Unreadable(const RecordReader& reader, int32_t index) const {
    if (reader.ok()) {
      return Invalid(ErrorCode::kInvalidRecord, absl::StrCat("Incorrect declared batch size: the header counts ",
                                                             batch_.record_count, " records, the batch has ", index));
    }
    ValidatedBatch result = Invalid(ErrorCode::kInvalidRecord, absl::StrCat("Found invalid record structure in record ",
                                                                            index, ": ", Sv(reader.fault())));
    result.record_errors.push_back({index, result.message});
    return result;
  }

  ValidatedBatch Rejected() {
    ValidatedBatch result =
        bad_timestamp_
            ? Invalid(ErrorCode::kInvalidTimestamp, "One or more records have been rejected due to invalid timestamp")
            : Invalid(ErrorCode::kInvalidRecord,
                      absl::StrCat("One or more records have been rejected due to ", error_count_,
                                   " record errors in total; the first: ", errors_.front().message));
    result.record_errors = std::move(errors_);
    return result;
  }

  const BatchHeader& batch_;
  const TopicPartition& partition_;
  const TopicSettings& settings_;
  int64_t earliest_ = INT64_MIN;
  int64_t latest_ = INT64_MAX;
  int64_t max_timestamp_ = kNoTimestamp;
  bool numbered_ = true;
  bool bad_timestamp_ = false;
  size_t error_count_ = 0;
  std::vector<RecordError> errors_;
};

// The same records with offset deltas that count from 0.
BatchBuilder Renumbered(const BatchHeader& batch, std::string_view records) {
  BatchHeader fields = batch;
  fields.record_count = 0;
  BatchBuilder builder(fields);
  RecordReader reader(records);
  for (Record record; reader.Next(&record);) builder.AddAt(builder.count(), record.timestamp(batch), record);
  return builder;
}

std::optional<int> LevelOf(Codec codec, const TopicSettings& settings, size_t bytes) {
  if (!settings.compression || bytes > kUsualRecordsBytes) return std::nullopt;
  if (codec == Codec::kGzip) return settings.compression_gzip_level;
  if (codec == Codec::kLz4) return settings.compression_lz4_level;
  if (codec == Codec::kZstd) return settings.compression_zstd_level;
  return std::nullopt;
}

}  // namespace

std::optional<Appended> RefuseClientBatch(std::string_view bytes, const TopicSettings& settings) {
  if (std::optional<Appended> refused = RefuseFraming(bytes, settings)) return refused;
  return RefuseHeader(BatchHeader::Decode(bytes), settings);
}

ValidatedBatch BatchValidator::Validate(std::string_view bytes, const TopicPartition& partition,
                                        const TopicSettings& settings, int64_t now_ms) {
  if (auto refused = RefuseFraming(bytes, settings)) return Invalid(refused->error, std::move(refused->message));
  if (!ChecksumMatches(bytes)) return Invalid(ErrorCode::kCorruptMessage, "the batch checksum does not match");
  const BatchHeader batch = BatchHeader::Decode(bytes);
  if (auto refused = RefuseHeader(batch, settings)) return Invalid(refused->error, std::move(refused->message));
  const std::string_view body = bytes.substr(kBatchHeaderBytes);
  if (batch.codec() == Codec::kNone) return ValidateRecords(bytes, body, partition, settings, now_ms);

  // Not kCorruptMessage: the checksum is right, so a producer that retried would send the same bytes again.
  if (const std::string_view why = UnportableFraming(batch.codec(), body); !why.empty())
    return Invalid(ErrorCode::kInvalidRecord, absl::StrCat("Consumers could not read the batch: ", Sv(why)));
  const size_t bytes_max = std::min(kMaxUnpackedBytes, memory_bytes_ / kMemoryPerByte);
  const absl::StatusOr<size_t> size = codecs_.Decompress(batch.codec(), body, bytes_max, &buffer_);
  ValidatedBatch result;
  if (size.ok()) {
    result = ValidateRecords(bytes, std::string_view(buffer_).substr(0, *size), partition, settings, now_ms);
  } else if (absl::IsResourceExhausted(size.status()) && bytes_max < kMaxUnpackedBytes) {
    result = NeedsMemory(bytes_max);
  } else {
    const bool too_large = absl::IsResourceExhausted(size.status());
    result = Invalid(too_large ? ErrorCode::kMessageTooLarge : ErrorCode::kInvalidRecord,
                     std::string(size.status().message()));
    result.bytes_read = buffer_.size();
  }
  if (buffer_.size() > kUsualRecordsBytes) std::string().swap(buffer_);
  return result;
}

ValidatedBatch BatchValidator::ValidateRecords(std::string_view bytes, std::string_view records,
                                               const TopicPartition& partition, const TopicSettings& settings,
                                               int64_t now_ms) {
  BatchHeader batch = BatchHeader::Decode(bytes);
  // The topic decides the timestamp type.
  const bool marked = batch.append_time();
  batch.attributes = static_cast<int16_t>(batch.attributes & ~BatchHeader::kAppendTime);
  RecordScan scan(batch, partition, settings, now_ms);
  ValidatedBatch result = scan.Run(records);
  result.bytes_read = records.size();
  if (result.error != ErrorCode::kNone) return result;

  BatchHeader fields = batch;
  // With LogAppendTime the log overwrites the field.
  if (!settings.log_append_time) fields.max_timestamp = scan.max_timestamp();
  const Codec codec = settings.compression.value_or(batch.codec());
  if (codec == batch.codec() && scan.numbered()) {
    if (marked || fields.max_timestamp != batch.max_timestamp)
      result.rewritten = EncodeBatch(fields, bytes.substr(kBatchHeaderBytes));
    return result;
  }
  const std::optional<int> level = LevelOf(codec, settings, records.size());
  const bool high_zstd = codec == Codec::kZstd && level > kDefaultZstdLevel;
  if (records.size() > memory_bytes_ / (high_zstd ? kMemoryPerByteOfHighZstd : kMemoryPerByte))
    return NeedsMemory(records.size());
  BatchBuilder renumbered;
  if (!scan.numbered()) {
    if (records.size() > kRenumberedBytesMax) {
      result.error = ErrorCode::kMessageTooLarge;
      result.message = absl::StrCat("the offset deltas of the records do not count from 0, and their ", records.size(),
                                    " bytes are too many to renumber; the limit is ", kRenumberedBytesMax);
      return result;
    }
    renumbered = Renumbered(batch, records);
    records = renumbered.records();
    fields.base_timestamp = renumbered.header().base_timestamp;
  }
  fields.attributes = static_cast<int16_t>((fields.attributes & ~BatchHeader::kCodecMask) | static_cast<int>(codec));
  std::string compressed;
  if (codec != Codec::kNone) {
    compressed = codecs_.Compress(codec, records, level);
    records = compressed;
  }
  if (auto refused = RefuseSize(kBatchHeaderBytes + records.size(), settings)) {
    result.error = refused->error;
    result.message = absl::StrCat("after recompression as ", Sv(CodecName(codec)), ": ", refused->message);
  } else {
    result.rewritten = EncodeBatch(fields, records);
  }
  return result;
}

}  // namespace synod::broker::log
