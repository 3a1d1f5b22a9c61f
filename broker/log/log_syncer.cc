#include "broker/log/log_syncer.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/log/aborted_files.h"
#include "broker/log/invariant.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/write_ahead_log.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Recovery reads at most this much of a partition. Each checkpoint costs one more file to sync.
constexpr uint64_t kCheckpointBytes = 16 << 20;

}  // namespace

LogSyncer::LogSyncer(PartitionDirectory* directory, SegmentList* segments, int64_t synced_offset,
                     int64_t checkpoint_offset, bool clean)
    : directory_(directory),
      segments_(segments),
      synced_{.offset = synced_offset},
      flushed_offset_(synced_offset),
      checkpoint_{.end_offset = checkpoint_offset} {
  const LogState& state = segments_->state();
  // Recovery found records after the checkpoint.
  if (state.end_offset != std::max<int64_t>(checkpoint_offset, 0)) OnChanged();
  if (checkpoint_offset < 0) {
    if (state.start_offset > 0) OnChanged();
    checkpoint_wanted_ = !CheckpointIsCurrent();
    return;
  }
  // After a crash, the checkpoint may have its name in the page cache only.
  checkpoint_.start_offset = state.start_offset;
  if (clean) synced_start_ = state.start_offset;
  const ptrdiff_t tail = state.SegmentOf(checkpoint_offset - 1);
  if (tail >= 0) checkpoint_.tail = state.segments[static_cast<size_t>(tail)].base_offset;
  // A compacted segment gets its name after the checkpoint that lists it.
  if (clean && state.cleaned_offset <= checkpoint_.tail) synced_ = End();
  UnloadIndexIfIdle();
}

int64_t LogSyncer::synced_offset() const {
  if (!GapAwaitsCheckpoint()) return synced_.offset;
  return std::min(synced_.offset, std::max(before_gap_, checkpoint_.end_offset));
}

int64_t LogSyncer::RecoveryTail() const {
  if (checkpoint_.end_offset >= 0) return checkpoint_.tail;
  return checkpoint_pending_ ? pending_.tail : INT64_MAX;
}

absl::Status LogSyncer::Verify() const {
  const LogState& state = segments_->state();
  SYNOD_VERIFY(synced_.offset <= state.end_offset, "synced offset ", synced_.offset, ", end offset ", state.end_offset);
  return state.Verify();
}

void LogSyncer::CheckInvariants() const {
  SYNOD_CHECK_LE(synced_.offset, segments_->state().end_offset);
  SYNOD_CHECK(flushed_offset_ <= synced_.offset && synced_.offset <= std::max(flushed_offset_, shared_offset_));
  SYNOD_CHECK_LE(checkpoint_.version, version_);
  if (checkpoint_pending_) SYNOD_CHECK(checkpoint_.version <= pending_.version && pending_.version <= version_);
}

void LogSyncer::OnTruncated() {
  directory_->MarkDirectoryUnsynced();
  synced_ = {.offset = std::min(synced_.offset, segments_->state().end_offset), .cut = synced_.cut + 1};
  flushed_offset_ = std::min(flushed_offset_, synced_.offset);
}

PartitionLog::SyncPoint LogSyncer::End() const {
  if (segments_->empty()) return {.offset = segments_->state().end_offset, .cut = synced_.cut};
  return {segments_->state().end_offset, segments_->active().base_offset, segments_->active().bytes, synced_.cut};
}

void LogSyncer::OnSynced(const PartitionLog::SyncPoint& point) {
  if (point.cut == synced_.cut && point.offset > synced_.offset) synced_ = point;
}

void LogSyncer::OnFlushed(const PartitionLog::SyncPoint& point) {
  OnSynced(point);
  flushed_offset_ = std::max(flushed_offset_, point.offset);
  if (shared_offset_ < 0 || shared_offset_ > flushed_offset_) return;
  shared_offset_ = -1;
  directory_->files()->wal()->OnFlushed(directory_->path());
}

std::optional<uint64_t> LogSyncer::shareable_bytes() const {
  if (directory_required_ || (checkpoint_required_ && CheckpointIsDue())) return std::nullopt;
  if (StartAwaitsName() || GapAwaitsCheckpoint()) return std::nullopt;
  // It must not queue behind the routine checkpoints of other logs. Once it is staged, only appends overtake it.
  if (ChangeIsReady() && (!checkpoint_pending_ || End().offset == synced_.offset)) return std::nullopt;
  const PartitionLog::SyncPoint end = End();
  if (end.offset == synced_.offset) return 0;
  if (synced_.segment < 0 || synced_.segment != end.segment) return std::nullopt;
  return end.position - synced_.position;
}

// The bytes are read back, usually from the disk queue, so an append need not know how it will be synced.
std::optional<PartitionLog::SyncPoint> LogSyncer::BeginSharedSync() {
  const PartitionLog::SyncPoint end = End();
  if (end.offset == synced_.offset) return end;
  const absl::StatusOr<std::shared_ptr<storage::File>> file = directory_->Open(segments_->active());
  if (!file.ok() || !Verify().ok()) return std::nullopt;
  const WalEntry entry{.topic_id = segments_->state().topic_id, .segment = end.segment, .position = synced_.position};
  if (!directory_->files()->wal()->Add(directory_->path(), entry, file->get(), end.position - entry.position))
    return std::nullopt;
  shared_offset_ = end.offset;
  return end;
}

void LogSyncer::UnloadIndexIfIdle() {
  if (CheckpointIsCurrent()) segments_->UnloadActiveIndex();
}

LogSyncer::Checkpoint LogSyncer::CheckpointOf(const LogState& state) const {
  return {state.end_offset, state.segments.empty() ? -1 : state.segments.back().base_offset, version_,
          state.start_offset};
}

void LogSyncer::SetCheckpoint(const Checkpoint& checkpoint) {
  SYNOD_CHECK_GE(checkpoint.version, checkpoint_.version);
  checkpoint_ = checkpoint;
  // The next checkpoint finds those that remain.
  for (const std::string& path : std::exchange(unused_blocks_, {}))
    directory_->file_system()->Remove(path).IgnoreError();
}

bool LogSyncer::GapAwaitsCheckpoint() const {
  const LogState& state = segments_->state();
  return state.gap_end > 0 && checkpoint_.end_offset <= state.gap_end && state.gap_end < state.end_offset;
}

bool LogSyncer::CheckpointIsDue() const {
  return bytes_since_checkpoint_ >= kCheckpointBytes || GapAwaitsCheckpoint() ||
         (ChangeIsReady() && !checkpoint_pending_) || (checkpoint_wanted_ && !CheckpointIsCurrent());
}

void LogSyncer::CollectFiles(PartitionLog::SyncWork* work) const {
  const SegmentList& segments = *segments_;
  for (size_t i = segments.size(); i > 0 && segments.EndOf(i - 1) > flushed_offset_; --i) {
    const Segment& segment = segments[i - 1];
    // A sync holds at most one descriptor for each log.
    std::shared_ptr<storage::File> file = i == segments.size() ? directory_->files()->Find(segment.file_id) : nullptr;
    if (file != nullptr) {
      work->files.push_back(std::move(file));
    } else {
      work->paths.push_back(directory_->PathOf(segment.LogName()));
    }
  }
  work->paths.insert(work->paths.end(), directory_->unsynced_files().begin(), directory_->unsynced_files().end());
}

absl::Status LogSyncer::CollectNames(PartitionLog::SyncWork* work) const {
  return directory_->CollectNames(segments_->state().topic_id, checkpoint_.end_offset >= 0, work);
}

absl::Status LogSyncer::BeginCheckpoint(PartitionLog::SyncWork* work) {
  if (ChangeIsReady()) {
    absl::Status staged = WriteNewCheckpoint(Staging::kChange, work);
    if (!IsShortage(staged) && !absl::IsAborted(staged) && !IsBrokenInvariant(staged)) return staged;
    change_->Abandon(staged);
  }
  return WriteNewCheckpoint(Staging::kNothing, work);
}

absl::Status LogSyncer::WriteNewCheckpoint(Staging staging, PartitionLog::SyncWork* work) {
  const WriteBehind write_behind(directory_->files()->guard());
  SYNOD_RETURN_IF_ERROR(segments_->LoadActiveIndex());
  std::optional<LogState> changed;
  if (staging == Staging::kChange) {
    SYNOD_ASSIGN_OR_RETURN(changed, change_->Stage(&work->paths));
    OnChanged();
  }
  const LogState& state = changed.has_value() ? *changed : segments_->state();
  SYNOD_ASSIGN_OR_RETURN(unused_blocks_,
                         StoreAbortedBlocks(directory_->file_system(), directory_->path(), state, &work->paths));
  std::string path = directory_->PathOf(kCheckpointName) + ".new";
  SYNOD_RETURN_IF_ERROR(WriteFile(directory_->file_system(), path, state.Encode()));
  work->paths.push_back(std::move(path));
  work->checkpoint = checkpoint_pending_ = true;
  pending_ = CheckpointOf(state);
  staging_ = staging;
  checkpoint_wanted_ = checkpoint_required_ = false;
  bytes_since_checkpoint_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<PartitionLog::SyncWork> LogSyncer::BeginSync() {
  PartitionLog::SyncWork work;
  work.file_system = directory_->files()->file_system();
  // An error would fail the whole directory. The owner finds the same when it is told of this sync.
  if (!Verify().ok()) return work;
  work.end = End();
  CollectFiles(&work);
  syncing_start_ = checkpoint_.start_offset;
  if (work.empty() && !CheckpointIsDue() && !directory_required_ && !StartAwaitsName()) return work;
  // For a gap, the name of checkpoint.new must be durable with the batches.
  if (StartAwaitsName() || GapAwaitsCheckpoint()) directory_->MarkNamesUnsynced();
  SYNOD_RETURN_IF_ERROR(CollectNames(&work));
  if (CheckpointIsDue()) {
    // A checkpoint that does not fit stays due. Only the records after a gap wait for it.
    absl::Status status = BeginCheckpoint(&work);
    if (absl::IsResourceExhausted(status) && GapAwaitsCheckpoint() && directory_->files()->space()->ReleaseBallast())
      status = BeginCheckpoint(&work);
    if (!IsShortage(status)) SYNOD_RETURN_IF_ERROR(status);
  }
  directory_->MarkCollected();
  return work;
}

absl::Status LogSyncer::FinishSync(const PartitionLog::SyncWork& work) {
  const bool checkpoint = std::exchange(checkpoint_pending_, false) && work.checkpoint;
  if (work.end.cut != synced_.cut) return absl::OkStatus();
  OnFlushed(work.end);
  if (!work.directories.empty()) {
    OnDirectorySynced();
    synced_start_ = std::max(synced_start_, syncing_start_);
  }
  if (!checkpoint) return absl::OkStatus();
  if (staging_ != Staging::kNothing) return ApplyStagedChange();
  const WriteBehind write_behind(directory_->files()->guard());
  absl::Status renamed = RenameCheckpoint();
  if (!IsShortage(renamed)) return renamed;
  checkpoint_wanted_ = true;
  return absl::OkStatus();
}

// If a crash loses the rename, the previous checkpoint is still valid.
absl::Status LogSyncer::RenameCheckpoint() {
  const std::string path = directory_->PathOf(kCheckpointName);
  SYNOD_RETURN_IF_ERROR(directory_->file_system()->Rename(path + ".new", path));
  SetCheckpoint(pending_);
  directory_->MarkNamesUnsynced();
  return absl::OkStatus();
}

absl::Status LogSyncer::ApplyStagedChange() {
  if (staging_ == Staging::kChange) {
    SYNOD_ASSIGN_OR_RETURN(const bool applied, change_->Apply([this] { return RenameCheckpoint(); }));
    if (applied && segments_->state().last_is_compacted()) synced_.segment = -1;
    if (applied) return absl::OkStatus();
  }
  RequireCheckpoint();
  if (!GapAwaitsCheckpoint()) return absl::OkStatus();
  // Only the unusable checkpoint.new confirms the gap, and the records after it wait for another.
  absl::Status status = SyncNow();
  if (status.ok()) status = WriteCheckpoint();
  return IsShortage(status) ? absl::OkStatus() : status;
}

absl::Status LogSyncer::SyncNow() {
  storage::FileSystem* const file_system = directory_->file_system();
  directory_->MarkDirectoryUnsynced();
  PartitionLog::SyncWork work;
  CollectFiles(&work);
  SYNOD_RETURN_IF_ERROR(CollectNames(&work));
  for (const std::shared_ptr<storage::File>& file : work.files) SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  work.files.clear();
  for (const std::string& path : work.paths) SYNOD_RETURN_IF_ERROR(SyncPath(file_system, path));
  for (const std::string& directory : work.directories) SYNOD_RETURN_IF_ERROR(file_system->SyncDirectory(directory));
  if (const WriteAheadLog* const wal = directory_->files()->wal()) SYNOD_RETURN_IF_ERROR(wal->status());
  directory_->MarkCollected();
  // This supersedes a sync in flight.
  ++synced_.cut;
  synced_ = End();
  flushed_offset_ = synced_.offset;
  OnFlushed(synced_);
  OnDirectorySynced();
  return absl::OkStatus();
}

absl::Status LogSyncer::WriteCheckpoint() {
  SYNOD_RETURN_IF_ERROR(segments_->LoadActiveIndex());
  return WriteCheckpoint(segments_->state());
}

absl::Status LogSyncer::WriteCheckpoint(const LogState& state) {
  SYNOD_RETURN_IF_ERROR(state.Verify());
  // This overwrites the file of a checkpoint that is being synced.
  if (std::exchange(checkpoint_pending_, false)) checkpoint_wanted_ = true;
  SYNOD_ASSIGN_OR_RETURN(unused_blocks_,
                         StoreAbortedBlocks(directory_->file_system(), directory_->path(), state, nullptr));
  const std::string path = directory_->PathOf(kCheckpointName);
  const std::string bytes = state.Encode();
  absl::Status status = ReplaceFile(directory_->file_system(), path, bytes, true);
  if (absl::IsResourceExhausted(status) && directory_->files()->space()->ReleaseBallast()) {
    status = ReplaceFile(directory_->file_system(), path, bytes, true);
  }
  SYNOD_RETURN_IF_ERROR(status);
  SetCheckpoint(CheckpointOf(state));
  synced_start_ = syncing_start_ = state.start_offset;
  checkpoint_wanted_ = checkpoint_required_ = false;
  bytes_since_checkpoint_ = 0;
  return absl::OkStatus();
}

absl::Status LogSyncer::Close() {
  SYNOD_RETURN_IF_ERROR(Verify());
  if (flushed_offset_ < segments_->state().end_offset || !directory_->unsynced_files().empty()) {
    SYNOD_RETURN_IF_ERROR(SyncNow());
  }
  return CheckpointIsCurrent() && !StartAwaitsName() ? absl::OkStatus() : WriteCheckpoint();
}

}  // namespace synod::broker::log
