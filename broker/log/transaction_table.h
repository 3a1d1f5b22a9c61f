// The transactions of one partition: those that are open, those that were aborted, and each producer's last marker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/log/aborted_index.h"
#include "broker/log/partition_log.h"
#include "broker/log/producer_table.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

// Every replica derives one from the batches that it appends (T10). No input or output, and no allocation before the
// first transaction. For each marker from settled_offset() on it keeps the state before that marker, which serves both
// questions about the high watermark and truncation.
class TransactionTable {
 public:
  // Whether Append needs to see this batch.
  static bool Concerns(const BatchHeader& batch) { return batch.transactional() && batch.producer_id >= 0; }

  // Whether a client's batch may be appended: ProducerTable::Check, and the rules of transactions.
  ProducerTable::Verdict Check(const BatchHeader& batch, const ProducerTable& producers) const;
  // `batch` has its offsets and is in the log now. `bytes` begin with it, and are read only if it is a control batch.
  void Append(const BatchHeader& batch, std::string_view bytes, int64_t now_ms);
  // The markers below `high_watermark` are replicated.
  void Settle(int64_t high_watermark);
  // Forgets the last markers that are older than `silence_ms`, unless `producers` still has their producer.
  void Expire(int64_t now_ms, int64_t silence_ms, const ProducerTable& producers);
  // Of a transaction whose batches or marker Append has not seen.
  void LearnAbort(const AbortedTransaction& aborted) {
    used_ = true;
    aborted_.Insert(aborted);
  }
  // A repair has brought back this control batch, which Append may not have seen. It ends no transaction.
  void LearnMarker(const BatchHeader& batch, std::string_view bytes, int64_t now_ms);
  // Their markers may be among records that are missing.
  void ForgetOpen() {
    open_.clear();
    first_offsets_.clear();
  }

  // ---- truncation ----
  int64_t settled_offset() const { return settled_offset_; }
  // The log ends at `offset` now, which is at least settled_offset().
  void CutFrom(int64_t offset);
  // For a lower offset. `replay` has seen the log's end, from the start of every transaction that is open there.
  void CutFrom(int64_t offset, const TransactionTable& replay);
  // Whether that would restore more if `replay` had begun before `replayed_from`.
  bool NeedsLongerReplay(int64_t offset, const TransactionTable& replay, int64_t replayed_from) const;

  // ---- state ----
  // The log has held a transactional batch or a marker.
  bool used() const { return used_; }
  const std::map<int64_t, OpenTransaction>& open_transactions() const { return open_; }
  // INT64_MAX: no transaction is open.
  int64_t first_open_offset() const { return first_offsets_.empty() ? INT64_MAX : first_offsets_.front(); }
  int64_t LastStableOffset(int64_t high_watermark) const;
  int64_t TrailingMarkers(int64_t high_watermark) const;
  std::optional<StoredMarker> LastMarker(int64_t producer_id) const;
  // The sorted offsets of the markers that are a producer's last, or may be again after a truncation.
  std::vector<int64_t> LastMarkerOffsets() const;
  std::vector<ProducerStatus> Describe(const ProducerTable& producers) const;
  const AbortedIndex& aborted() const { return aborted_; }
  AbortedIndex* mutable_aborted() { return &aborted_; }
  // For a log that ends at `end_offset`.
  void CheckInvariants(int64_t end_offset) const;

  // Only if used().
  void Encode(ByteWriter* out) const;
  static TransactionTable Decode(ByteReader* in);

 private:
  // A producer's last marker.
  struct Marker {
    int64_t offset = -1;  // -1: none
    int32_t number = -1;
    int16_t epoch = -1;            // the highest of the producer's markers
    int64_t earliest_offset = -1;  // of the producer's markers
    int64_t timestamp = -1;
    int64_t seen_ms = 0;

    void Encode(ByteWriter* out) const;
    static Marker Decode(ByteReader* in);
  };
  // Offsets [from, to) that are all markers.
  struct Run {
    int64_t from = 0;
    int64_t to = 0;
  };
  // The state before the marker at `offset`.
  struct Undo {
    int64_t offset = 0;
    int64_t producer_id = 0;
    OpenTransaction ended;  // first_offset -1: the transaction had no batch here
    Marker marker;
    int64_t stable_offset = 0;
    Run run;
  };

  std::vector<Undo>::const_iterator UndoFrom(int64_t offset) const;
  // Forgets the transactions that begin, and the aborts that end, at or after `offset`.
  void DropFrom(int64_t offset);
  void IndexOpen();

  bool used_ = false;
  std::map<int64_t, OpenTransaction> open_;  // by producer id
  std::vector<int64_t> first_offsets_;       // of open_, sorted
  std::map<int64_t, Marker> markers_;        // by producer id
  Run run_;                                  // the last one
  std::vector<Undo> undo_;                   // by offset
  int64_t settled_offset_ = 0;               // after the last marker that undo_ lacks
  AbortedIndex aborted_;
};

}  // namespace synod::broker::log
