// What a partition remembers of idempotent producers, so that a batch sent twice is stored once, and none is left out
// (specification 12.2, 12.3).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "broker/log/partition_log.h"
#include "broker/model/error_code.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

// Every replica keeps one, from the batches it appends, so that whoever leads next knows the same.
class ProducerTable {
 public:
  // As many as a producer may have on the way at once.
  static constexpr size_t kBatches = 5;
  // Besides those with an open transaction. Any client can make up ids, and each checkpoint encodes all of them.
  static constexpr size_t kMaxProducers = 20'000;
  struct Batch {
    int32_t first_sequence = 0;
    int32_t last_sequence = 0;
    int64_t base_offset = 0;
    int64_t last_offset = 0;
    int64_t max_timestamp = -1;
  };
  struct Producer {
    int16_t epoch = 0;
    int32_t next_sequence = 0;
    int64_t last_seen_ms = 0;
    int8_t count = 0;                     // of `batches`
    std::array<Batch, kBatches> batches;  // the oldest first
    // One that began with the first batch cut off is not: it begins again.
    bool lost() const { return count == 0 && next_sequence != 0; }
  };
  struct Verdict {
    ErrorCode error = ErrorCode::kNone;
    std::string message;
    const Batch* duplicate = nullptr;  // it is in the log already, as this; valid until the table changes
  };

  // Whether a client's batch may be appended. An unknown producer may begin at any sequence: its state may have
  // expired, or the topic was created again (handlers/produce_start.h guards its first batch).
  // `transaction_epoch` is the producer's epoch according to its markers; -1: none.
  Verdict Check(const BatchHeader& batch, int16_t transaction_epoch = -1) const;
  // `batch` has its offsets and is in the log now.
  void Append(const BatchHeader& batch, int64_t now_ms);
  // A marker keeps its producer from expiring. But if the producer's last known batch is below `gap_end`, compaction
  // may have removed later ones, so its sequence is forgotten.
  void OnMarker(int64_t producer_id, int64_t gap_end, int64_t now_ms);
  // The log ends at `offset` now. A producer all of whose batches went is lost: which ones it sent before them is to be
  // found in the log.
  void CutFrom(int64_t offset);
  bool AnyLost() const;
  // Who was lost is as in `found`, made of the end of the log; who is not there is unknown.
  void RestoreLost(const ProducerTable& found);
  // Forgets who has been silent for `silence_ms` and has no `open` transaction.
  void Expire(int64_t now_ms, int64_t silence_ms, const std::map<int64_t, OpenTransaction>& open);
  // Above kMaxProducers, forgets those whose last batch is oldest, down to nine tenths of it.
  void Trim(const std::map<int64_t, OpenTransaction>& open);
  // Forgets the producers that have a remembered batch in `range`, so that a retry is stored again.
  void ForgetBatchesIn(const OffsetRange& range);
  void Clear() { producers_.clear(); }
  const std::map<int64_t, Producer>& producers() const { return producers_; }
  // For a log that ends at `end_offset`.
  void CheckInvariants(int64_t end_offset) const;

  void Encode(ByteWriter* out) const;
  // Only the batches before `offset`, and only the producers that have one.
  void EncodeBefore(int64_t offset, ByteWriter* out) const;
  static ProducerTable Decode(ByteReader* in);

 private:
  std::map<int64_t, Producer> producers_;  // by producer id
};

}  // namespace synod::broker::log
