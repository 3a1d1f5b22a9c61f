// PartitionLog on a file system. DiskLog decides what may be appended and when a segment is rolled, and delegates the
// rest. Each of its parts uses only those declared before it.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/log/log_compactor.h"
#include "broker/log/log_files.h"
#include "broker/log/log_reader.h"
#include "broker/log/log_retention.h"
#include "broker/log/log_syncer.h"
#include "broker/log/log_truncator.h"
#include "broker/log/loop_reads.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/purged_offset.h"
#include "broker/log/range_repair.h"
#include "broker/log/recovery.h"
#include "broker/log/segment_list.h"
#include "broker/log/start_mark.h"
#include "broker/log/time_lookup.h"

namespace synod::broker::log {

class DiskLog final : public PartitionLog {
 public:
  // `own`: LogFiles that only this log uses; else null.
  DiskLog(std::unique_ptr<LogFiles> own, LogFiles* files, std::string path, const TopicSettings& settings,
          Recovered recovered);

  const std::string& path() const { return directory_.path(); }
  // Call once after recovery.
  absl::Status RestoreProducers() { return truncator_.RestoreProducers(); }

  absl::StatusOr<Appended> AppendAsLeader(const OwnedBytes& batch, LeaderEpoch epoch, int64_t now_ms) override;
  absl::StatusOr<Appended> AppendMarker(const TransactionMarker& marker, LeaderEpoch epoch, int64_t now_ms) override {
    return StampAndAppend(EncodeMarker(marker, now_ms), epoch, now_ms);
  }
  bool KnowsProducer(int64_t producer_id) const override { return state().producers.producers().contains(producer_id); }
  absl::Status AppendAsFollower(const OwnedBytes& fetched, int64_t now_ms) override;
  absl::Status TruncateTo(int64_t offset) override { return truncator_.TruncateTo(offset, /*in_doubt=*/false); }
  absl::Status TruncateInDoubt(int64_t offset) override { return truncator_.TruncateTo(offset, /*in_doubt=*/true); }
  absl::Status StartAnewAt(int64_t offset) override { return truncator_.ResetTo(offset); }
  absl::Status RaiseStart(int64_t offset) override { return truncator_.RaiseStart(offset); }
  absl::Status LowerStart(int64_t offset) override { return truncator_.LowerStart(offset); }
  int64_t erased_offset() const override { return std::min(start_mark_.value().erased, start_offset()); }
  std::optional<int64_t> start_without_checkpoint() const override { return start_without_checkpoint_; }
  absl::Status SetStoredStart(const StoredStart& start) override {
    return start_mark_.Store({start, std::max(start.start.offset, start_offset())});
  }
  const StoredStart& stored_start() const override { return start_mark_.value().agreed; }

  absl::StatusOr<SyncWork> BeginSync() override { return syncer_.BeginSync(); }
  absl::Status FinishSync(const SyncWork& work) override { return syncer_.FinishSync(work); }
  std::optional<uint64_t> shareable_bytes() const override { return syncer_.shareable_bytes(); }
  std::optional<SyncPoint> BeginSharedSync() override { return syncer_.BeginSharedSync(); }
  void FinishSharedSync(const SyncPoint& point) override { syncer_.OnSynced(point); }
  bool checkpoint_due() const override { return syncer_.CheckpointIsDue(); }
  int64_t synced_offset() const override { return syncer_.synced_offset(); }
  int64_t synced_start_offset() const override { return syncer_.synced_start_offset(); }
  void WantCheckpoint() override { syncer_.WantCheckpoint(); }
  bool RequireDurableDirectory() override { return syncer_.RequireDurableDirectory(); }

  absl::AnyInvocable<void()> LoadMissing(size_t ahead) override { return missing_.Load(ahead); }
  int64_t start_offset() const override { return state().start_offset; }
  int64_t end_offset() const override { return state().end_offset; }
  int64_t size_bytes() const override { return segments_.size_bytes(); }
  const std::vector<OffsetRange>& damage() const override { return state().damage; }
  bool end_in_doubt() const override { return state().end_in_doubt; }
  void SetEndInDoubt(bool in_doubt) override;
  RangeRepair& repair() override { return repair_; }
  absl::StatusOr<SegmentCheck> PlanCheck(const SegmentCheck::Place& place) override;
  void DistrustPageCache() override { segments_.DistrustPageCache(); }
  std::optional<UnreadableSegment> unreadable_segment() const override { return segments_.unreadable_segment(); }
  void ForgetUnreadableSegment() override { segments_.ForgetUnreadableSegment(); }
  int64_t SkipUnreadable(int64_t offset) const override { return reader_.SkipUnreadable(offset); }
  absl::StatusOr<size_t> Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                              std::string* out) override {
    return reader_.Read(offset, limit_offset, max_bytes, at_least_one, out);
  }
  std::shared_ptr<const FileRecords> ReadInPlace(int64_t offset, int64_t limit_offset, size_t max_bytes,
                                                 bool at_least_one) override {
    return reader_.ReadInPlace(offset, limit_offset, max_bytes, at_least_one);
  }
  int64_t last_read_end() const override { return reader_.last_read_end(); }
  size_t ReadableBytes(int64_t offset, int64_t limit_offset) const override {
    return reader_.ReadableBytes(offset, limit_offset);
  }
  absl::StatusOr<TimeMatch> FindTime(int64_t timestamp_ms, int64_t limit_offset) override {
    return times_.FindTime(timestamp_ms, limit_offset);
  }
  absl::StatusOr<TimeMatch> FindLargestTime(int64_t limit_offset) override {
    return times_.FindLargestTime(limit_offset);
  }

  bool has_held_transactions() const override { return transactions().used(); }
  const std::map<int64_t, OpenTransaction>& open_transactions() const override {
    return transactions().open_transactions();
  }
  std::optional<StoredMarker> LastMarker(int64_t producer_id) const override {
    return transactions().LastMarker(producer_id);
  }
  std::vector<ProducerStatus> Producers() const override { return transactions().Describe(state().producers); }
  std::vector<AbortedTransaction> AbortedTransactions(int64_t from, int64_t to) const override {
    return transactions().aborted().Overlapping(from, to);
  }
  void SettleMarkers(int64_t high_watermark) override { segments_.SettleMarkers(high_watermark); }
  int64_t settled_offset() const override { return transactions().settled_offset(); }
  int64_t LastStableOffset(int64_t high_watermark) const override {
    return std::max(start_offset(), transactions().LastStableOffset(high_watermark));
  }
  int64_t TrailingMarkers(int64_t high_watermark) const override {
    return std::clamp<int64_t>(high_watermark - start_offset(), 0, transactions().TrailingMarkers(high_watermark));
  }

  void BeginEpoch(LeaderEpoch epoch) override { segments_.BeginEpoch(epoch); }
  LeaderEpoch last_epoch() const override { return state().epochs.LastWritten(state().end_offset); }
  EpochEnd EndOfEpoch(LeaderEpoch epoch) const override { return state().epochs.EndOf(epoch, state().end_offset); }
  LeaderEpoch EpochAt(int64_t offset) const override { return state().epochs.At(offset); }

  absl::Status Verify() const override { return syncer_.Verify(); }
  void CheckInvariants() const override {
    segments_.CheckInvariants();
    syncer_.CheckInvariants();
  }

  void SetSettings(const TopicSettings& settings) override { settings_ = settings; }
  const TopicSettings& settings() const override { return settings_; }
  const TopicId& topic_id() const override { return state().topic_id; }
  Expiry FindExpired(int64_t high_watermark, int64_t now_ms) override;
  absl::StatusOr<DeletedSegments> DeleteSegmentsBelow(int64_t offset) override {
    return retention_.DeleteBelow(offset);
  }
  std::optional<Compaction> BeginCompaction(int64_t high_watermark, int64_t now_ms) override {
    return compactor_.Begin(LastStableOffset(high_watermark), now_ms);
  }
  int64_t cleaned_offset() const override { return state().cleaned_offset; }
  bool CompactTo(int64_t offset) override { return compactor_.CompactTo(offset); }
  bool PollCompaction() override { return compactor_.Poll(); }
  void KeepTombstonesFrom(int64_t offset) override { compactor_.KeepTombstonesFrom(offset); }
  int64_t purged_offset() const override { return purged_.value(); }
  absl::Status SetPurgedOffset(int64_t offset) override { return purged_.Store(offset); }
  const RewindState& rewind_state() const override { return rewind_.value(); }
  absl::Status SetRewindState(const RewindState& state) override { return rewind_.Store(state); }
  int64_t compacted_offset() const override { return state().CompactedOffset(rewind_state()); }
  absl::StatusOr<bool> CompactionReaches(int64_t offset) override;
  absl::Status CloseCleanly() override { return syncer_.Close(); }
  absl::Status Delete() override;

 private:
  const LogState& state() const { return segments_.state(); }
  const TransactionTable& transactions() const { return state().transactions; }
  // Appends a batch that the leader has accepted.
  absl::StatusOr<Appended> StampAndAppend(const OwnedBytes& batch, LeaderEpoch epoch, int64_t now_ms);
  // Call before `batch` is written.
  absl::Status PreventDowngradeFor(const BatchHeader& batch) const;
  // Of the active segment.
  int64_t MaxSegmentBytes() const;
  // Whether a batch must begin a new segment, with `pending` bytes about to be written to the last one.
  bool MustRoll(const BatchHeader& batch, uint64_t pending, int64_t now_ms) const;
  // Writes batches behind the last one; with `roll_at` into a new segment with that base offset. Added must follow for
  // each. After a shortage the log is as it was.
  absl::Status WriteAtEnd(std::optional<int64_t> roll_at, std::string_view head, const OwnedBytes& body);
  void Added(const BatchHeader& batch, std::string_view bytes, int64_t now_ms);
  // All of `batches` may follow what is there: InvalidArgument if not. Calls PreventDowngradeFor.
  absl::Status AdmitFollowerBatches(std::string_view batches) const;

  const std::unique_ptr<LogFiles> own_files_;
  TopicSettings settings_;
  PartitionDirectory directory_;
  const uint32_t name_hash_;
  PurgedOffset purged_;
  RewindStateFile rewind_;
  const std::optional<int64_t> start_without_checkpoint_;
  StartMarkFile start_mark_;
  SegmentList segments_;
  LogSyncer syncer_;
  MissingBytes missing_;
  LogReader reader_{&directory_, &segments_, &syncer_, &missing_};
  TimeLookup times_{&segments_, &missing_};
  LogTruncator truncator_{&directory_, &segments_, &syncer_, &start_mark_};
  SegmentDraft draft_{&directory_, &segments_, &syncer_};
  RangeRepair repair_{{directory_, settings_, segments_, syncer_, purged_, rewind_, draft_}};
  LogRetention retention_{&directory_, &settings_, &segments_, &truncator_};
  LogCompactor compactor_{&directory_, &settings_, &segments_, &syncer_, &retention_, &purged_, &rewind_, &draft_};
};

}  // namespace synod::broker::log
