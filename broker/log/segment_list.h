// The segments of one partition with their indexes. Every change of the LogState goes through this class, together
// with the matching change of the segment files. LogSyncer makes the changes durable.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/compaction.h"
#include "broker/log/log_state.h"
#include "broker/log/loop_reads.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/position_cache.h"
#include "broker/model/record_batch.h"
#include "broker/model/topic_settings.h"
#include "coordinator/base/owned_bytes.h"

namespace synod::broker::log {

// Loop thread only. The last segment is the active one. Invariants:
// - Offsets only grow at the end, and a new segment starts where the previous one ends.
// - The active index is in memory whenever a batch is added. It is unloaded only while the checkpoint holds a copy.
// - Cached positions refer to the present files: whatever shortens or rewrites a segment clears them.
class SegmentList {
 public:
  // Both pointers must outlive it.
  SegmentList(PartitionDirectory* directory, const TopicSettings* settings, LogState state);
  SegmentList(const SegmentList&) = delete;
  ~SegmentList() { CloseFiles(); }

  const LogState& state() const { return state_; }
  size_t size() const { return state_.segments.size(); }
  bool empty() const { return state_.segments.empty(); }
  const Segment& operator[](size_t i) const { return state_.segments[i]; }
  const Segment& active() const { return state_.segments.back(); }
  int64_t EndOf(size_t i) const { return state_.EndOf(i); }
  // The segment whose range holds `offset`; the first one for an offset before all segments.
  size_t Locate(int64_t offset) const { return static_cast<size_t>(std::max<ptrdiff_t>(state_.SegmentOf(offset), 0)); }
  int64_t size_bytes() const;
  absl::StatusOr<std::shared_ptr<storage::File>> Open(size_t i) const { return directory_->Open(state_.segments[i]); }
  void CloseFiles();
  void CheckInvariants() const;

  // ---- appending ----
  // Both write batches, and Add must follow for each of them. After a shortage the log is unchanged.
  absl::Status WriteToActive(std::string_view head, const OwnedBytes& body);
  absl::Status WriteToNewSegment(int64_t base_offset, std::string_view head, const OwnedBytes& body);
  void Add(const BatchHeader& batch, std::string_view bytes, int64_t now_ms);
  // The next batch must start a new segment, whatever its size.
  void SealActive() { active_sealed_ = true; }
  bool active_sealed() const { return active_sealed_; }

  // ---- indexes and positions ----
  // Requires a checkpoint of the present state. An idle partition then takes 2 KB of memory instead of 18 KB.
  void UnloadActiveIndex();
  absl::Status LoadActiveIndex();
  // Rebuilds a missing or corrupt index. With `missing` it returns Unavailable instead of waiting for the disk.
  absl::StatusOr<SegmentIndex> IndexOf(size_t i, MissingBytes* missing = nullptr);
  // The nearest known position at or before `offset`, found without the index.
  PositionCache::Place NearestPosition(size_t i, int64_t offset) const;
  void NoteReadPosition(const PositionCache::Place& place) { read_.Note(place); }

  // ---- checking batches that were read ----
  // The checksum covers neither the base offset nor the leader epoch, so they are compared with the state.
  bool IsPlausible(size_t i, const BatchHeader& batch) const;
  // Whether `batch` can be the one that continues at `offset`.
  bool Follows(const BatchHeader& batch, int64_t offset) const;
  // This process wrote the batch to the active segment, so it is in the page cache and needs no second checksum.
  bool IsTrusted(size_t i, const BatchHeader& batch) const {
    return i + 1 == size() && batch.base_offset >= trusted_from_;
  }
  void DistrustPageCache() { trusted_from_ = state_.end_offset; }

  // ---- read errors ----
  // Returns `status`, with an I/O error as a read error (read_error.h), and remembers the segment for one.
  absl::Status OnReadFailed(size_t i, const absl::Status& status);
  // See PartitionLog.
  std::optional<UnreadableSegment> unreadable_segment() const;
  void ForgetUnreadableSegment() { unreadable_file_id_ = 0; }
  bool IsUnreadable(size_t i) const { return unreadable_file_id_ == state_.segments[i].file_id; }

  // ---- the page cache ----
  // For a follower, whose older records are seldom read: frees the synced pages of the active segment but for the last
  // few megabytes, which consumers ask for if it becomes the leader.
  void DropOldPages(int64_t synced_offset);
  // Expires before bytes that were written to a segment file can change.
  std::weak_ptr<const void> WatchContents();

  // ---- removing data ----
  // Deletes the segments that `next` lacks, and truncates and syncs the last remaining one.
  absl::Status Truncate(LogState next);
  // Deletes all segments; `next` has none.
  void Reset(LogState next);
  // Moves the start offset forward without deleting a segment.
  void RaiseStart(int64_t offset);
  // `next` differs only by its earlier start, the damage there, and perhaps an empty first segment.
  void LowerStart(LogState next) { state_ = std::move(next); }
  // The first `count` segments hold no visible record (invariant.h). DeleteFirst requires it.
  absl::Status VerifyDeletable(size_t count) const;
  void DeleteFirst(size_t count);
  // Deletes the segments of `group`, and lists the compacted segment in their place.
  void ReplaceWithCompacted(const CompactionGroup& group);

  // ---- repairing ----
  // The file of `segment` has the batches of `range` again. It may be a new one before the active segment.
  void OnRepaired(const Segment& segment, SegmentIndex index, const OffsetRange& range, bool with_gaps);
  ProducerTable& producers() { return state_.producers; }
  TransactionTable& transactions() { return state_.transactions; }
  // A transaction has a batch at `offset`. The segments that began while that batch was missing do not know of it.
  void LearnTransactionAt(int64_t offset);
  bool LearnEpoch(LeaderEpoch epoch, int64_t offset) { return state_.epochs.Learn(epoch, offset); }

  // ---- other parts of the state ----
  void BeginEpoch(LeaderEpoch epoch) { state_.epochs.Begin(epoch, state_.end_offset); }
  // Forgets the last epochs if they have no records.
  void DropEmptyEpochs() { state_.epochs.CutFrom(state_.end_offset); }
  void AddDamage(const Damage& damage) {
    state_.AddDamage(damage);
    ++damage_found_;
  }
  uint64_t damage_found() const { return damage_found_; }  // how often, since the log was opened
  void RemoveDamage(const OffsetRange& range) { state_.RemoveDamage(range); }
  void SetEndInDoubt(bool in_doubt) { state_.end_in_doubt = in_doubt; }
  void RestoreProducers(const ProducerTable& found) { state_.producers.RestoreLost(found); }
  void ExpireProducers(int64_t now_ms) {
    state_.producers.Expire(now_ms, settings_->producer_id_expiration_ms, state_.transactions.open_transactions());
    state_.transactions.Expire(now_ms, settings_->producer_id_expiration_ms, state_.producers);
  }
  void SettleMarkers(int64_t high_watermark) { state_.transactions.Settle(high_watermark); }
  void RaiseCleanedOffset(int64_t offset) { state_.RaiseCleanedOffset(offset); }
  void SetUntimedWriteTime(size_t i, int64_t time_ms) { state_.segments[i].untimed_write_ms = time_ms; }

 private:
  absl::Status BuildIndex(size_t i, SegmentIndex* index) const;
  void ClearPositions();

  PartitionDirectory* const directory_;
  const TopicSettings* const settings_;
  LogState state_;
  uint64_t damage_found_ = 0;
  bool index_unloaded_ = false;  // state_.index is empty, and the checkpoint has it
  bool active_sealed_ = false;
  bool may_be_in_sockets_ = false;  // a segment was large enough for ReadInPlace before a truncation
  int64_t trusted_from_;
  uint64_t unreadable_file_id_ = 0;  // 0: none
  PositionCache written_;
  PositionCache read_;
  PositionCache::Place drop_next_;        // the pages before it are dropped next
  std::shared_ptr<const void> contents_;  // null while nobody has watched
};

}  // namespace synod::broker::log
