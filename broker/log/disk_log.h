// PartitionLog on a file system. One class in four files: disk_log.cc writes and syncs, disk_log_cut.cc shortens the
// log at either end, disk_log_read.cc finds and reads, disk_log_upkeep.cc retains, compacts, closes and deletes.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/log/batch_scanner.h"
#include "broker/log/log_files.h"
#include "broker/log/log_state.h"
#include "broker/log/loop_reads.h"
#include "broker/log/partition_log.h"
#include "broker/log/position_cache.h"
#include "broker/log/recovery.h"

namespace synod::broker::log {

struct CompactionGroup;
struct CompactionPlan;

class DiskLog final : public PartitionLog {
 public:
  // `own`: LogFiles that only this log uses; else null.
  DiskLog(std::unique_ptr<LogFiles> own, LogFiles* files, std::string path, const TopicSettings& settings,
          Recovered recovered);
  ~DiskLog() override;

  // After a start and after a cut: looks in the log for the producers whose last batches went.
  absl::Status RestoreProducers();

  absl::StatusOr<Appended> AppendAsLeader(std::string_view batch, LeaderEpoch epoch, int64_t now_ms) override;
  absl::Status AppendAsFollower(std::string_view batches, int64_t now_ms) override;
  absl::Status TruncateTo(int64_t offset) override;
  absl::Status StartAnewAt(int64_t offset) override;
  absl::Status RaiseStart(int64_t offset) override;

  absl::StatusOr<SyncWork> BeginSync() override;
  absl::Status FinishSync(const SyncWork& work) override;
  int64_t synced_offset() const override { return synced_offset_; }
  void WantCheckpoint() override { checkpoint_wanted_ = true; }

  absl::AnyInvocable<void()> LoadMissing(size_t ahead) override { return missing_.Load(ahead); }
  int64_t start_offset() const override { return state_.start_offset; }
  int64_t end_offset() const override { return state_.end_offset; }
  int64_t size_bytes() const override;
  int64_t damaged_from() const override { return state_.damage.empty() ? -1 : state_.damage.front().from; }
  absl::StatusOr<size_t> Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                              std::string* out) override;
  size_t ReadableBytes(int64_t offset, int64_t limit_offset) const override;
  absl::StatusOr<TimeMatch> FindTime(int64_t timestamp_ms, int64_t limit_offset) override;
  absl::StatusOr<TimeMatch> FindLargestTime(int64_t limit_offset) override;

  void BeginEpoch(LeaderEpoch epoch) override { state_.epochs.Begin(epoch, state_.end_offset); }
  LeaderEpoch last_epoch() const override { return state_.epochs.LastWritten(state_.end_offset); }
  EpochEnd EndOfEpoch(LeaderEpoch epoch) const override { return state_.epochs.EndOf(epoch, state_.end_offset); }
  LeaderEpoch EpochAt(int64_t offset) const override { return state_.epochs.At(offset); }

  void SetSettings(const TopicSettings& settings) override { settings_ = settings; }
  const TopicSettings& settings() const override { return settings_; }
  const TopicId& topic_id() const override { return state_.topic_id; }
  absl::Status Retain(int64_t high_watermark, int64_t now_ms) override;
  std::optional<Compaction> BeginCompaction(int64_t high_watermark, int64_t now_ms) override;
  absl::Status CloseCleanly() override;
  absl::Status Delete() override;

 private:
  using FileOr = absl::StatusOr<std::shared_ptr<storage::File>>;
  std::string PathOf(std::string_view name) const;
  FileOr Open(const Segment& segment);

  // ---- writing ----
  // Whether a batch must begin a new segment, with `pending` bytes about to be written to the last one.
  bool MustRoll(const BatchHeader& batch, uint64_t pending, int64_t now_ms) const;
  // Writes batches behind the last one; with `roll_at` into a new segment with that base offset. Added must follow for
  // each. After a shortage the log is as it was.
  absl::Status WriteAtEnd(std::optional<int64_t> roll_at, absl::Span<const std::string_view> parts);
  absl::Status Extend(absl::Span<const std::string_view> parts);
  // Closes the last segment, if there is one, and creates the next.
  absl::Status Roll(int64_t base_offset, absl::Span<const std::string_view> parts);
  void Added(const BatchHeader& batch, int64_t now_ms);
  // All of `batches` may follow what is there: InvalidArgument if not.
  absl::Status CheckFollowerBatches(std::string_view batches) const;

  // ---- syncing ----
  // Files that hold what the disk may not have yet, and directories with new names. They count as unsynced until
  // MarkCollected.
  void CollectFiles(SyncWork* work) const;
  absl::Status CollectNames(SyncWork* work);
  void MarkCollected();
  absl::Status BeginCheckpoint(SyncWork* work);
  bool CheckpointDue() const;
  bool CheckpointIsCurrent() const { return checkpoint_changes_ == changes_; }
  // The log is on the disk up to its end; on the calling thread.
  absl::Status SyncHere();
  absl::Status WriteCheckpoint(const LogState& state);

  // ---- shortening ----
  // Before a change that cannot stop halfway: fails if the descriptors that it needs are not free.
  absl::Status CheckDescriptors();
  // The part of a truncation that a shortage may stop: it leaves the segments as they are. Returns the state to apply.
  absl::StatusOr<std::optional<LogState>> PrepareCut(int64_t offset, bool repairs);
  absl::Status ApplyCut(LogState next);
  // What the state is once everything from `offset` on is gone.
  absl::StatusOr<LogState> StateCutAt(int64_t offset);
  void RemoveFiles(const Segment& segment);
  // During a shortage fewer may be removed; Retain removes the rest later.
  absl::Status RemoveFirstSegments(size_t n);
  absl::Status CheckpointWithoutFirst(size_t n);
  // Whether there was any.
  bool ForgetDamageFrom(int64_t offset);

  // ---- reading ----
  // The batch that holds `offset`, or the first one behind it, in segments[i]: its place in the file; the end of it if
  // there is none.
  absl::StatusOr<uint64_t> Find(size_t i, int64_t offset);
  // `wait`: for the device, if it must be; else Unavailable, as LoadMissing has it.
  absl::StatusOr<SegmentIndex> IndexOf(size_t i, bool wait);
  absl::StatusOr<std::string> ReadWholeFromMemory(const std::shared_ptr<storage::File>& file);
  // The index of the last segment is in state_ again, if it had been left to the checkpoint.
  absl::Status NeedIndex();
  // An idle partition takes 2 KB of memory, not 18.
  void DropIndex();
  struct Sound {
    size_t bytes = 0;         // of whole batches
    int64_t next_offset = 0;  // behind them
    bool whole = false;       // they reach to the end of the segment: the next one may follow
    bool damaged = false;     // what stands behind them is not sound
  };
  // Where a read begins: the batch at `position` of segments[segment] holds `offset`, or is the first behind it.
  struct Place {
    size_t segment = 0;
    uint64_t position = 0;
    int64_t offset = 0;
  };
  // The batches at the front of `bytes`, which stand at `place`, that are whole, sound and end before `limit_offset`.
  Sound FindSound(const Place& place, std::string_view bytes, int64_t limit_offset) const;
  // The checksum does not cover a batch's base offset and leader epoch: they must fit to what is known.
  bool Plausible(size_t i, const BatchHeader& batch) const;
  bool Follows(const BatchHeader& batch, int64_t offset, bool first) const;
  // Appends to `out` what Read asks for; with an error, what came before it.
  absl::Status ReadSegments(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                            std::string* out);
  absl::StatusOr<Sound> ReadSegment(const Place& place, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                    std::string* out);
  // What stands there is damaged. Returns DataLoss.
  absl::Status NoteDamage(const Place& place);
  absl::Status DamageStatus(const Damage& damage) const;
  uint64_t EstimatePosition(size_t i, int64_t offset) const;
  // The first record with `timestamp` or more of the batch at which `scanner` stands, from start to limit.
  TimeMatch FindInBatch(const BatchScanner& scanner, int64_t timestamp, int64_t limit_offset) const;
  // Searches segments[i] from byte `position` on.
  absl::StatusOr<TimeMatch> FindTimeIn(size_t i, uint64_t position, int64_t timestamp, int64_t limit_offset);
  // The largest timestamp in segments[i] from start to limit; -1: it has no record there.
  absl::StatusOr<int64_t> LargestTimeIn(size_t i, int64_t limit_offset);

  // ---- upkeep ----
  // Whether every record of segments[i] is more than `age_ms` old. One without a timestamp is as old as its write.
  bool OlderThan(size_t i, int64_t age_ms, int64_t now_ms);
  // Whether a batch without a timestamp follows the one with the largest in segments[i].
  absl::StatusOr<bool> EndsUntimed(size_t i);
  bool TooOld(size_t i, int64_t now_ms);
  // How many segments, from the first on, may be compacted.
  size_t Compactable(int64_t high_watermark, int64_t now_ms);
  absl::Status FinishCompaction(const CompactionPlan& plan, const absl::Status& ran);
  // Whether there are space and descriptors for InstallCompaction, which cannot stop halfway.
  absl::Status CheckCanInstall();
  absl::Status InstallCompaction(const CompactionPlan& plan);
  // Puts what compaction made in the place of the segments it was made of, as FROM-TO.swap. False: they are not there
  // any more.
  absl::StatusOr<bool> Swap(const CompactionGroup& group);

  const std::unique_ptr<LogFiles> own_files_;
  LogFiles* const files_;
  storage::FileSystem* const file_system_;
  const std::string path_;
  TopicSettings settings_;
  LogState state_;
  bool index_dropped_ = false;  // state_.index is empty: the log is idle, and its checkpoint has it
  bool last_closed_ = false;    // the next batch begins a segment, whatever its size
  // Data from here on in the last segment came through this process, and stands in the page cache: it is not checked
  // again when it is read.
  int64_t trusted_from_;
  PositionCache written_;
  PositionCache read_;
  MissingBytes missing_;
  const uint64_t index_file_id_;  // in LogFiles: the index file that missing_ refers to

  int64_t synced_offset_;
  uint64_t cut_ = 0;
  std::vector<std::string> unsynced_indexes_;  // paths, written since the last BeginSync
  bool names_unsynced_ = true;                 // in the directory
  bool directory_unsynced_ = true;             // its own name in its parent, and partition.metadata
  bool checkpoint_wanted_ = false;
  bool checkpoint_pending_ = false;  // checkpoint.new is being synced
  // Counts changes of state_. A checkpoint has those up to its number: the one on the disk, and the one being synced.
  uint64_t changes_ = 0;
  uint64_t checkpoint_changes_ = 0;
  uint64_t pending_changes_ = 0;
  int64_t checkpoint_offset_;      // where the log ended when the checkpoint on the disk was written; -1: none
  int64_t checkpoint_tail_ = -1;   // base offset of its last segment
  int64_t pending_tail_ = -1;      // of the one being synced
  uint64_t checkpoint_bytes_ = 0;  // appended since
  int64_t compact_after_ms_ = 0;   // not before: the last one failed
  // From then on a pass is due without new records, to remove tombstones; -1: never. A restart forgets it.
  int64_t tombstones_expire_ms_ = -1;
};

}  // namespace synod::broker::log
