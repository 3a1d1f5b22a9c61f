// Makes one partition's log durable: collects what a sync must cover, and writes the checkpoint.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/log_state.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/segment_list.h"

namespace synod::broker::log {

// A change of the files that must take effect together with a checkpoint. Until then the log does not show it, so
// nobody waits for the checkpoint's sync.
class StagedChange {
 public:
  virtual ~StagedChange() = default;
  // Whether the next checkpoint should include it.
  virtual bool Ready() const = 0;
  // The state after the change. Adds the files that must be synced before Apply.
  virtual absl::StatusOr<LogState> Stage(std::vector<std::string>* unsynced) = 0;
  // False: the log has changed so that the staged state is wrong, and the checkpoint was not renamed.
  virtual absl::StatusOr<bool> Apply(absl::FunctionRef<absl::Status()> rename_checkpoint) = 0;
  // It is never Ready again.
  virtual void Abandon(const absl::Status& why) = 0;
};

// Loop thread only. Invariants:
// - Everything below synced_offset() is on the disk, in the segments or in the write-ahead log. A checkpoint covers
//   only what is synced in the segments.
// - synced_offset() passes a gap only with the checkpoint that confirms it, which a full disk may delay (B33).
// - A sync that began before a truncation advances nothing: other data may have replaced what it covered.
// - The checkpoint on the disk only moves to later versions of the state. Whoever changes the state calls OnChanged.
class LogSyncer {
 public:
  // Both pointers must outlive it. The rest is what recovery found.
  LogSyncer(PartitionDirectory* directory, SegmentList* segments, int64_t synced_offset, int64_t checkpoint_offset,
            bool clean);
  LogSyncer(const LogSyncer&) = delete;

  int64_t synced_offset() const;
  int64_t synced_start_offset() const { return std::min(synced_start_, segments_->state().start_offset); }
  // The end of the log when the checkpoint on the disk was written; -1 without a checkpoint.
  int64_t checkpoint_offset() const { return checkpoint_.end_offset; }
  // The base offset of that checkpoint's last segment; -1 if it has none.
  int64_t checkpoint_tail() const { return checkpoint_.tail; }
  // The base offset of the segment that recovery would look for first; INT64_MAX if there is no checkpoint.
  int64_t RecoveryTail() const;

  // Of the state and the synced offset (invariant.h).
  absl::Status Verify() const;
  void CheckInvariants() const;

  void OnChanged() { ++version_; }
  void BeforeAppend() {
    if (!GapAwaitsCheckpoint()) before_gap_ = segments_->state().end_offset;
  }
  void OnAppended(size_t bytes) {
    OnChanged();
    bytes_since_checkpoint_ += bytes;
  }
  // After a truncation that deleted no segment: leaves the rest of the work to the next sync.
  void OnTruncated();
  // The next BeginSync writes a checkpoint if the state has changed.
  void WantCheckpoint() { checkpoint_wanted_ = true; }
  // The same, and no sync is shared until then.
  void RequireCheckpoint() { checkpoint_wanted_ = checkpoint_required_ = true; }
  // A checkpoint is due whenever `change` is ready. Null: there is none.
  void SetStagedChange(StagedChange* change) {
    change_ = change;
    if (staging_ == Staging::kChange) staging_ = Staging::kWithdrawn;
  }
  // See PartitionLog.
  bool RequireDurableDirectory() { return !(directory_required_ = !directory_durable_); }
  // Frees the active index if the checkpoint holds a current copy.
  void UnloadIndexIfIdle();

  // ---- syncing on another thread: see PartitionLog ----
  absl::StatusOr<PartitionLog::SyncWork> BeginSync();
  absl::Status FinishSync(const PartitionLog::SyncWork& work);
  std::optional<uint64_t> shareable_bytes() const;
  std::optional<PartitionLog::SyncPoint> BeginSharedSync();
  void OnSynced(const PartitionLog::SyncPoint& point);
  bool CheckpointIsDue() const;

  // ---- syncing on the calling thread ----
  absl::Status SyncNow();
  // Of the present state, or of one that is about to be applied.
  absl::Status WriteCheckpoint();
  absl::Status WriteCheckpoint(const LogState& state);
  // Leaves nothing for recovery to do.
  absl::Status Close();

 private:
  struct Checkpoint {
    int64_t end_offset = -1;
    int64_t tail = -1;
    uint64_t version = 0;
    int64_t start_offset = 0;
  };

  // What the pending checkpoint has besides the log's state.
  enum class Staging : uint8_t { kNothing, kChange, kWithdrawn };

  bool ChangeIsReady() const { return change_ != nullptr && change_->Ready(); }
  Checkpoint CheckpointOf(const LogState& state) const;
  void SetCheckpoint(const Checkpoint& checkpoint);
  bool CheckpointIsCurrent() const { return checkpoint_.version == version_; }
  // The checkpoint has a new start offset, and a power failure may undo its rename.
  bool StartAwaitsName() const { return synced_start_ < checkpoint_.start_offset; }
  // Recovery accepts a gap before the last batch only if a checkpoint confirms it (B33).
  bool GapAwaitsCheckpoint() const;
  PartitionLog::SyncPoint End() const;
  void OnDirectorySynced() {
    directory_durable_ = true;
    directory_required_ = false;
  }
  void OnFlushed(const PartitionLog::SyncPoint& point);
  absl::Status BeginCheckpoint(PartitionLog::SyncWork* work);
  absl::Status WriteNewCheckpoint(Staging staging, PartitionLog::SyncWork* work);
  absl::Status RenameCheckpoint();
  absl::Status ApplyStagedChange();
  void CollectFiles(PartitionLog::SyncWork* work) const;
  absl::Status CollectNames(PartitionLog::SyncWork* work) const;

  PartitionDirectory* const directory_;
  SegmentList* const segments_;
  PartitionLog::SyncPoint synced_;
  int64_t flushed_offset_;                  // below it, the segments themselves are synced
  int64_t before_gap_ = flushed_offset_;    // the log's end before the gaps that await a checkpoint
  int64_t shared_offset_ = -1;              // the end of the last entry in the write-ahead log; -1: that is flushed
  uint64_t version_ = 0;                    // counts changes of the state
  Checkpoint checkpoint_;                   // on the disk
  Checkpoint pending_;                      // in checkpoint.new, while checkpoint_pending_
  std::vector<std::string> unused_blocks_;  // files of the aborted index that the newest checkpoint does not name
  StagedChange* change_ = nullptr;
  Staging staging_ = Staging::kNothing;
  int64_t synced_start_ = 0;
  int64_t syncing_start_ = 0;  // the sync in flight makes it durable
  bool checkpoint_pending_ = false;
  bool checkpoint_wanted_ = false;
  bool checkpoint_required_ = false;
  bool directory_durable_ = checkpoint_.end_offset >= 0;
  bool directory_required_ = false;
  uint64_t bytes_since_checkpoint_ = 0;
};

}  // namespace synod::broker::log
