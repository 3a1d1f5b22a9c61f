// What a leader checks before it appends a producer's batch (B15). Nothing that the producer wrote is trusted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/log/compression/compression.h"
#include "broker/log/partition_log.h"
#include "broker/model/error_code.h"
#include "broker/model/ids.h"
#include "broker/model/record_batch.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// The checks that take constant time: framing, size and header fields. The log applies them to whatever it appends.
// nullopt: passed.
std::optional<Appended> RefuseClientBatch(std::string_view bytes, const TopicSettings& settings);

struct RecordError {
  int32_t index = 0;
  std::string message;
};

struct ValidatedBatch {
  // A response names at most this many records of one batch.
  static constexpr size_t kRecordErrorsMax = 100;

  ErrorCode error = ErrorCode::kNone;
  std::string message;
  std::vector<RecordError> record_errors;
  std::string rewritten;      // the batch to append; empty: append it as it was sent
  size_t bytes_read = 0;      // after decompression: a measure of the work done
  bool needs_memory = false;  // with kMessageTooLarge: a validator without a bound on its memory must decide
};

// Reads every record of a batch. Touches no shared state, so it may run on any thread, one at a time.
class BatchValidator {
 public:
  BatchValidator() = default;
  // One that gives up on a batch for which it would need more than about `memory_bytes`.
  explicit BatchValidator(size_t memory_bytes) : memory_bytes_(memory_bytes) {}

  // Refuses what RefuseClientBatch refuses, and
  //   kCorruptMessage: a wrong checksum;
  //   kInvalidRecord: records that a consumer could not read, or that the topic does not allow;
  //   kInvalidTimestamp: a timestamp outside the topic's bounds;
  //   kMessageTooLarge: more than kMaxUnpackedBytes after decompression, or too large to renumber or after
  //   recompression.
  // Rewrites a batch whose max_timestamp is wrong or whose codec is not the topic's compression.type, and renumbers the
  // records of a compressed batch as Kafka does. `partition` appears in messages.
  ValidatedBatch Validate(std::string_view bytes, const TopicPartition& partition, const TopicSettings& settings,
                          int64_t now_ms);

 private:
  ValidatedBatch ValidateRecords(std::string_view bytes, std::string_view records, const TopicPartition& partition,
                                 const TopicSettings& settings, int64_t now_ms);

  size_t memory_bytes_ = SIZE_MAX;
  Codecs codecs_;
  std::string buffer_;  // for decompressed records
};

}  // namespace synod::broker::log
