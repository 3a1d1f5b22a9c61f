// Everything that a partition's log knows about its files, and the checkpoint file that keeps it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/epoch_table.h"
#include "broker/log/producer_table.h"
#include "broker/log/segment_index.h"
#include "broker/log/transaction_table.h"

namespace synod::broker::log {

// One file of batches. It ends where the next one begins, or the log does.
struct Segment {
  int64_t base_offset = 0;
  uint64_t bytes = 0;
  int64_t created_ms = 0;  // when its first batch was written here: record timestamps may be anything
  int64_t largest_timestamp = -1;
  int64_t largest_timestamp_offset = -1;  // base offset of the first batch that has it; -1: look for it
  uint64_t file_id = 0;                   // in LogFiles; not kept
  // When a batch without a timestamp was last written; -1: never. Not kept: kUnknown until the file has been examined.
  static constexpr int64_t kUnknown = -2;
  int64_t untimed_write_ms = kUnknown;
  int64_t first_open_offset = INT64_MAX;  // of the transactions that were open when it began

  // "%020d.log" and "%020d.index".
  std::string LogName() const;
  std::string IndexName() const;
};

// Offsets [from, to) that had been synced and cannot be read any more.
using Damage = OffsetRange;

struct LogState {
  TopicId topic_id;
  int64_t start_offset = 0;
  int64_t end_offset = 0;
  int64_t cleaned_offset = 0;     // compaction has gone over everything below
  bool gaps = false;              // compaction removed whole batches, here or at a leader: offsets may be missing
  std::vector<Segment> segments;  // by base offset; the last one is written to
  SegmentIndex index;             // of the last one
  std::vector<Damage> damage;     // as in PartitionLog
  EpochTable epochs;
  ProducerTable producers;
  TransactionTable transactions;
  int64_t gap_end = 0;        // after the last offset that was missing among the appended batches
  bool end_in_doubt = false;  // as in PartitionLog

  // `batch`, with its offsets, now stands at the end of the last segment. The one way in which a log grows: in appends
  // and in recovery. `bytes` begin with the batch; only a marker needs them.
  void Add(const BatchHeader& batch, int64_t now_ms, int64_t index_interval_bytes, std::string_view bytes = {});
  // No aborted batch is left below the cleaned offset.
  void RaiseCleanedOffset(int64_t offset);
  // Compaction may have replaced the last segment. A power failure can undo that until the directory is synced.
  bool last_is_compacted() const { return gaps && !segments.empty() && cleaned_offset > segments.back().base_offset; }
  // As in PartitionLog.
  int64_t CompactedOffset(const RewindState& stored) const;
  void AddDamage(Damage found);
  void RemoveDamage(const OffsetRange& range);
  // Whether all of `range` is listed as damage.
  bool IsDamaged(const OffsetRange& range) const;
  // Markers may be missing at the end of the log, so the outcome of the open transactions is unknown. They are
  // forgotten, and their records become damage: a repair brings back their outcome too (B44).
  void LoseOpenTransactions();
  // Index in `segments` of the one whose range holds `offset`: the last that begins at it or before; -1: none.
  ptrdiff_t SegmentOf(int64_t offset) const;
  // Offset behind the range of segments[i].
  int64_t EndOf(size_t i) const { return i + 1 < segments.size() ? segments[i + 1].base_offset : end_offset; }

  // The invariants that take constant time (invariant.h).
  absl::Status Verify() const;
  void CheckInvariants() const;

  // docs/internals/formats/partition_log.md. DataLoss: damaged, or of a newer version.
  std::string Encode() const;
  static absl::StatusOr<LogState> Decode(std::string_view bytes);
};

}  // namespace synod::broker::log
