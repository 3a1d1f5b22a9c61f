// Record batches, magic 2: the unit in which records are sent, stored and replicated, with the same bytes everywhere
// (B5).
//
// A batch is a header of 61 bytes, big-endian, and its records, perhaps compressed as one block. The checksum covers
// everything behind itself, so that the leader stamps offset and epoch without touching it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/ids.h"

namespace synod::broker {

inline constexpr size_t kBatchHeaderBytes = 61;

enum class Codec : uint8_t { kNone = 0, kGzip = 1, kSnappy = 2, kLz4 = 3, kZstd = 4 };
// "gzip"; "unknown" for the numbers 5 to 7.
std::string_view CodecName(Codec codec);

struct BatchHeader {
  static constexpr int16_t kCodecMask = 0x07;
  static constexpr int16_t kAppendTime = 0x08;  // the time of every record is max_timestamp
  static constexpr int16_t kTransactional = 0x10;
  static constexpr int16_t kControl = 0x20;
  static constexpr int16_t kDeleteHorizon = 0x40;  // base_timestamp says until when tombstones stay

  int64_t base_offset = 0;
  int32_t batch_length = 0;  // bytes behind this field
  int32_t leader_epoch = -1;
  int8_t magic = 2;
  uint32_t crc = 0;
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = -1;
  int64_t max_timestamp = -1;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t base_sequence = -1;
  int32_t record_count = 0;

  // Of `bytes`, which has at least kBatchHeaderBytes.
  static BatchHeader Decode(std::string_view bytes);
  std::array<char, kBatchHeaderBytes> Encode() const;

  size_t size_bytes() const { return 12 + static_cast<size_t>(static_cast<uint32_t>(batch_length)); }
  int64_t last_offset() const { return base_offset + last_offset_delta; }
  int64_t next_offset() const { return last_offset() + 1; }
  Codec codec() const { return static_cast<Codec>(attributes & kCodecMask); }
  bool transactional() const { return (attributes & kTransactional) != 0; }
  bool control() const { return (attributes & kControl) != 0; }
  bool append_time() const { return (attributes & kAppendTime) != 0; }
  // Of the last record; sequences go from 2147483647 to 0.
  int32_t last_sequence() const;
  // Why no sound batch begins like this, for people; empty: one may.
  std::string_view Fault() const;
};

// The sequence `n` behind `sequence`.
int32_t AdvanceSequence(int32_t sequence, int32_t n);

// Whether the checksum of a whole batch is right.
bool ChecksumMatches(std::string_view batch);

// What a leader writes instead of the first 61 bytes of a producer's batch.
std::array<char, kBatchHeaderBytes> StampedHeader(std::string_view batch, int64_t base_offset, LeaderEpoch epoch);
// The same for topics with the time of appending; that is under the checksum, which is computed again.
std::array<char, kBatchHeaderBytes> StampedHeader(std::string_view batch, int64_t base_offset, LeaderEpoch epoch,
                                                  int64_t append_time_ms);

struct RecordHeader {
  std::string_view key;
  std::optional<std::string_view> value;
};

// Views into the bytes read.
struct Record {
  size_t length = 0;  // of all its fields
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;  // none: a tombstone
  std::string_view headers;               // as they stand, with their count: VisitHeaders

  // Wraps around where a client wrote nonsense.
  int64_t timestamp(const BatchHeader& batch) const {
    if (batch.append_time()) return batch.max_timestamp;
    return static_cast<int64_t>(static_cast<uint64_t>(batch.base_timestamp) + static_cast<uint64_t>(timestamp_delta));
  }
};

// Goes over the records of a batch, which must not be compressed (any more): log/compression/compression.h.
class RecordReader {
 public:
  explicit RecordReader(std::string_view records) : rest_(records) {}
  // False at the end and at the first malformed record: see ok().
  bool Next(Record* record);
  bool ok() const { return fault_.empty(); }
  // What is wrong with the malformed record, for error messages.
  std::string_view fault() const { return fault_; }
  // Bytes after the last record that was read.
  size_t remaining() const { return rest_.size(); }

 private:
  std::string_view rest_;
  std::string_view fault_;
};

// A header of `fields` over `records` (compressed as its attributes say) with length and checksum made right.
std::string EncodeBatch(BatchHeader fields, std::string_view records);

// Makes a batch record by record. What is not set by Add is taken from `fields`.
class BatchBuilder {
 public:
  explicit BatchBuilder(BatchHeader fields = {}) : fields_(fields) {}
  // At the offset behind the last one, or at `base_offset + offset_delta`.
  BatchBuilder& Add(std::optional<std::string_view> key, std::optional<std::string_view> value, int64_t timestamp_ms,
                    const std::vector<RecordHeader>& headers = {});
  // As it was read from another batch; `timestamp_ms` is absolute.
  void AddAt(int32_t offset_delta, int64_t timestamp_ms, const Record& record);
  int32_t count() const { return fields_.record_count; }
  // Its length and checksum mean nothing yet.
  const BatchHeader& header() const { return fields_; }
  const std::string& records() const { return records_; }
  std::string Build() const { return EncodeBatch(fields_, records_); }

 private:
  BatchHeader fields_;
  std::string records_;
};

}  // namespace synod::broker
