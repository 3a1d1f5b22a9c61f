#include "broker/log/disk_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/client_batch.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// A crash costs reading this much of a partition at most; writing the checkpoint costs one more file to sync.
constexpr uint64_t kCheckpointBytes = 16 << 20;
// Positions in a segment are kept in 32 bits.
constexpr int64_t kMaxSegmentBytes = INT32_MAX;

}  // namespace

DiskLog::DiskLog(std::unique_ptr<LogFiles> own, LogFiles* files, std::string path, const TopicSettings& settings,
                 Recovered recovered)
    : own_files_(std::move(own)),
      files_(files),
      file_system_(files->loop_file_system()),
      path_(std::move(path)),
      settings_(settings),
      state_(std::move(recovered.state)),
      trusted_from_(state_.end_offset),
      index_file_id_(files->NewId()),
      synced_offset_(recovered.synced_offset),
      checkpoint_offset_(recovered.checkpoint_offset) {
  // What was found behind the checkpoint is a change that no checkpoint has.
  if (state_.end_offset != std::max<int64_t>(checkpoint_offset_, 0)) ++changes_;
  if (checkpoint_offset_ < 0) {
    checkpoint_wanted_ = !CheckpointIsCurrent();
    return;
  }
  directory_unsynced_ = false;
  names_unsynced_ = checkpoint_offset_ != state_.end_offset;
  const ptrdiff_t tail = state_.SegmentOf(checkpoint_offset_ - 1);
  DropIndex();
  if (tail >= 0) checkpoint_tail_ = state_.segments[static_cast<size_t>(tail)].base_offset;
}

DiskLog::~DiskLog() {
  for (const Segment& segment : state_.segments) files_->Drop(segment.file_id);
  files_->Drop(index_file_id_);
}

std::string DiskLog::PathOf(std::string_view name) const { return absl::StrCat(path_, "/", Sv(name)); }

DiskLog::FileOr DiskLog::Open(const Segment& segment) {
  return files_->Get(segment.file_id, [&] { return PathOf(segment.LogName()); });
}

void DiskLog::Added(const BatchHeader& batch, int64_t now_ms) {
  Segment& segment = state_.segments.back();
  if (batch.max_timestamp < 0) segment.untimed_write_ms = now_ms;
  written_.Note({segment.base_offset, batch.base_offset, segment.bytes});
  state_.Add(batch, now_ms, settings_.index_interval_bytes);
  checkpoint_bytes_ += batch.size_bytes();
  ++changes_;
}

bool DiskLog::MustRoll(const BatchHeader& batch, uint64_t pending, int64_t now_ms) const {
  if (state_.segments.empty()) return true;
  const Segment& last = state_.segments.back();
  if (pending > 0) {
    return static_cast<int64_t>(last.bytes + pending + batch.size_bytes()) >
               std::min(settings_.segment_bytes, kMaxSegmentBytes) ||
           batch.last_offset() - last.base_offset > INT32_MAX;
  }
  // A compacted topic must not keep data from compaction for longer than it says.
  const int64_t age_max = settings_.SegmentAgeMax(path_, last.base_offset);
  return last_closed_ || now_ms - last.created_ms >= age_max || batch.last_offset() - last.base_offset > INT32_MAX ||
         static_cast<int64_t>(last.bytes + batch.size_bytes()) > std::min(settings_.segment_bytes, kMaxSegmentBytes);
}

absl::Status DiskLog::WriteAtEnd(std::optional<int64_t> roll_at, absl::Span<const std::string_view> parts) {
  uint64_t bytes = 0;
  for (const std::string_view part : parts) bytes += part.size();
  SYNOD_RETURN_IF_ERROR(files_->space()->Admit(bytes));
  absl::Status status = roll_at ? Roll(*roll_at, parts) : Extend(parts);
  if (absl::IsResourceExhausted(status)) files_->space()->OnAppendFailed(status);
  return status;
}

absl::Status DiskLog::Extend(absl::Span<const std::string_view> parts) {
  const Segment& last = state_.segments.back();
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(last));
  absl::Status status = file->Write(last.bytes, parts);
  if (!IsShortage(status)) return status;
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size == last.bytes) return status;
  // Recovery ends the log at a partial batch, and would drop every segment that is written after this one.
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Truncate(last.bytes)));
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  return status;
}

absl::Status DiskLog::Roll(int64_t base_offset, absl::Span<const std::string_view> parts) {
  std::string index_path;
  if (!state_.segments.empty()) {
    const Segment& last = state_.segments.back();
    index_path = PathOf(last.IndexName());
    SYNOD_RETURN_IF_ERROR(WriteFile(file_system_, index_path, state_.index.Encode(last.bytes)));
  }
  Segment next;
  next.base_offset = base_offset;
  next.file_id = files_->NewId();
  next.untimed_write_ms = -1;
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file,
                         file_system_->Open(PathOf(next.LogName()), storage::OpenMode::kCreate));
  names_unsynced_ = true;
  absl::Status status = file->Write(0, parts);
  if (IsShortage(status)) SYNOD_RETURN_IF_ERROR(AsFatal(file_system_->Remove(PathOf(next.LogName()))));
  SYNOD_RETURN_IF_ERROR(status);
  if (!index_path.empty()) {
    unsynced_indexes_.push_back(std::move(index_path));
    state_.index.Clear();
    checkpoint_wanted_ = true;
  }
  files_->Put(next.file_id, std::move(file));
  state_.segments.push_back(next);
  last_closed_ = false;
  trusted_from_ = std::max(trusted_from_, base_offset);
  return absl::OkStatus();
}

absl::StatusOr<Appended> DiskLog::AppendAsLeader(std::string_view batch, LeaderEpoch epoch, int64_t now_ms) {
  if (std::optional<Appended> refused = RefuseClientBatch(batch, settings_)) return *std::move(refused);
  Appended result;
  ProducerTable::Verdict verdict = state_.producers.Check(BatchHeader::Decode(batch));
  result.error = verdict.error;
  result.message = std::move(verdict.message);
  // If the batch before this one was refused for a full disk, the producer should hear that reason again.
  if (result.error == ErrorCode::kOutOfOrderSequenceNumber) SYNOD_RETURN_IF_ERROR(files_->space()->Admit(0));
  if (result.error != ErrorCode::kNone) return result;
  if (verdict.duplicate != nullptr) {
    result.duplicate = true;
    result.base_offset = verdict.duplicate->base_offset;
    result.last_offset = verdict.duplicate->last_offset;
    if (settings_.log_append_time) result.append_time_ms = verdict.duplicate->max_timestamp;
    return result;
  }
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  const std::array<char, kBatchHeaderBytes> stamped = settings_.log_append_time
                                                          ? StampedHeader(batch, state_.end_offset, epoch, now_ms)
                                                          : StampedHeader(batch, state_.end_offset, epoch);
  const std::string_view head(stamped.data(), stamped.size());
  const BatchHeader header = BatchHeader::Decode(head);
  std::optional<int64_t> roll_at;
  if (MustRoll(header, 0, now_ms)) roll_at = state_.end_offset;
  SYNOD_RETURN_IF_ERROR(WriteAtEnd(roll_at, {head, batch.substr(head.size())}));
  Added(header, now_ms);
  result.base_offset = header.base_offset;
  result.last_offset = header.last_offset();
  if (settings_.log_append_time) result.append_time_ms = now_ms;
  return result;
}

absl::Status DiskLog::CheckFollowerBatches(std::string_view batches) const {
  auto refuse = [this](int64_t offset, std::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat(path_, ": the batch sent for offset ", offset, ": ", Sv(why)));
  };
  int64_t end = state_.end_offset;
  LeaderEpoch epoch = last_epoch();
  // The start may stand in the middle of a batch, if the leader's was moved there.
  bool first = state_.segments.empty();
  while (!batches.empty()) {
    if (batches.size() < kBatchHeaderBytes) return refuse(end, "it is cut short");
    const BatchHeader batch = BatchHeader::Decode(batches);
    if (const std::string_view fault = batch.Fault(); !fault.empty()) return refuse(end, fault);
    if (batch.size_bytes() > batches.size()) return refuse(end, "it is cut short");
    if (!ChecksumMatches(batches.substr(0, batch.size_bytes()))) return refuse(end, "its checksum is wrong");
    if ((first ? batch.last_offset() : batch.base_offset) < end) return refuse(end, "it repeats what is there");
    if (LeaderEpoch(batch.leader_epoch) < epoch) return refuse(end, "its leader epoch is older than the last one's");
    first = false;
    end = batch.next_offset();
    epoch = LeaderEpoch(batch.leader_epoch);
    batches.remove_prefix(batch.size_bytes());
  }
  return absl::OkStatus();
}

absl::Status DiskLog::AppendAsFollower(std::string_view batches, int64_t now_ms) {
  SYNOD_RETURN_IF_ERROR(CheckFollowerBatches(batches));
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  while (!batches.empty()) {
    // As many as the segment takes go in one write; a new segment begins with one.
    BatchHeader batch = BatchHeader::Decode(batches);
    std::optional<int64_t> roll_at;
    if (MustRoll(batch, 0, now_ms)) roll_at = std::min(state_.end_offset, batch.base_offset);
    size_t run = batch.size_bytes();
    while (!roll_at && run < batches.size() && !MustRoll(BatchHeader::Decode(batches.substr(run)), run, now_ms)) {
      run += BatchHeader::Decode(batches.substr(run)).size_bytes();
    }
    SYNOD_RETURN_IF_ERROR(WriteAtEnd(roll_at, {batches.substr(0, run)}));
    for (size_t at = 0; at < run; at += batch.size_bytes()) {
      batch = BatchHeader::Decode(batches.substr(at));
      Added(batch, now_ms);
    }
    batches.remove_prefix(run);
  }
  return absl::OkStatus();
}

// ---- syncing ----

void DiskLog::CollectFiles(SyncWork* work) const {
  for (size_t i = state_.segments.size(); i > 0 && state_.EndOf(i - 1) > synced_offset_; --i) {
    const Segment& segment = state_.segments[i - 1];
    // A sync holds at most one descriptor for each log.
    std::shared_ptr<storage::File> file = i == state_.segments.size() ? files_->Find(segment.file_id) : nullptr;
    if (file != nullptr) {
      work->files.push_back(std::move(file));
    } else {
      work->paths.push_back(PathOf(segment.LogName()));
    }
  }
  work->paths.insert(work->paths.end(), unsynced_indexes_.begin(), unsynced_indexes_.end());
}

absl::Status DiskLog::CollectNames(SyncWork* work) {
  if (directory_unsynced_) {
    // Without a checkpoint it alone says whose data this is. A process before may have failed to sync it, and then only
    // what is written again gets to the disk.
    if (checkpoint_offset_ < 0) {
      SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> metadata,
                             file_system_->Open(PathOf(kMetadataName), storage::OpenMode::kWrite));
      SYNOD_RETURN_IF_ERROR(metadata->WriteAt(0, EncodeMetadata(state_.topic_id)));
    }
    work->paths.push_back(PathOf(kMetadataName));
    work->directories.push_back(storage::DirectoryOf(path_));
  }
  if (names_unsynced_) work->directories.push_back(path_);
  return absl::OkStatus();
}

void DiskLog::MarkCollected() {
  unsynced_indexes_.clear();
  directory_unsynced_ = names_unsynced_ = false;
}

bool DiskLog::CheckpointDue() const {
  return checkpoint_bytes_ >= kCheckpointBytes || (checkpoint_wanted_ && !CheckpointIsCurrent());
}

absl::Status DiskLog::BeginCheckpoint(SyncWork* work) {
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  std::string path = PathOf(kCheckpointName) + ".new";
  SYNOD_RETURN_IF_ERROR(WriteFile(file_system_, path, state_.Encode()));
  work->paths.push_back(std::move(path));
  work->checkpoint = checkpoint_pending_ = true;
  pending_tail_ = state_.segments.empty() ? -1 : state_.segments.back().base_offset;
  pending_changes_ = changes_;
  checkpoint_wanted_ = false;
  checkpoint_bytes_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<PartitionLog::SyncWork> DiskLog::BeginSync() {
  SyncWork work;
  work.file_system = files_->file_system();
  work.end_offset = state_.end_offset;
  work.cut = cut_;
  CollectFiles(&work);
  if (work.empty() && !CheckpointDue()) return work;
  SYNOD_RETURN_IF_ERROR(CollectNames(&work));
  if (CheckpointDue()) {
    // Records do not wait for a checkpoint that does not fit: it stays due.
    const absl::Status status = BeginCheckpoint(&work);
    if (!IsShortage(status)) SYNOD_RETURN_IF_ERROR(status);
  }
  MarkCollected();
  return work;
}

absl::Status DiskLog::FinishSync(const SyncWork& work) {
  const bool checkpoint = std::exchange(checkpoint_pending_, false) && work.checkpoint;
  if (work.cut != cut_) return absl::OkStatus();
  synced_offset_ = std::max(synced_offset_, work.end_offset);
  if (!checkpoint) return absl::OkStatus();
  // If this name is lost in a crash, the checkpoint before it still holds.
  const absl::Status renamed = file_system_->Rename(PathOf(kCheckpointName) + ".new", PathOf(kCheckpointName));
  if (IsShortage(renamed)) {
    checkpoint_wanted_ = true;
    return absl::OkStatus();
  }
  SYNOD_RETURN_IF_ERROR(renamed);
  checkpoint_offset_ = work.end_offset;
  checkpoint_tail_ = pending_tail_;
  checkpoint_changes_ = pending_changes_;
  names_unsynced_ = true;
  return absl::OkStatus();
}

absl::Status DiskLog::SyncHere() {
  directory_unsynced_ = names_unsynced_ = true;
  SyncWork work;
  CollectFiles(&work);
  SYNOD_RETURN_IF_ERROR(CollectNames(&work));
  for (const std::shared_ptr<storage::File>& file : work.files) SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  work.files.clear();
  for (const std::string& path : work.paths) SYNOD_RETURN_IF_ERROR(SyncPath(file_system_, path));
  for (const std::string& directory : work.directories) SYNOD_RETURN_IF_ERROR(file_system_->SyncDirectory(directory));
  MarkCollected();
  // A sync in flight does not count any more; what it was to make durable has been synced here again.
  ++cut_;
  synced_offset_ = state_.end_offset;
  return absl::OkStatus();
}

absl::Status DiskLog::WriteCheckpoint(const LogState& state) {
  // This overwrites the file of a checkpoint that is being synced.
  if (std::exchange(checkpoint_pending_, false)) checkpoint_wanted_ = true;
  const std::string bytes = state.Encode();
  absl::Status status = ReplaceFile(file_system_, PathOf(kCheckpointName), bytes, true);
  if (absl::IsResourceExhausted(status) && files_->space()->ReleaseBallast()) {
    status = ReplaceFile(file_system_, PathOf(kCheckpointName), bytes, true);
  }
  SYNOD_RETURN_IF_ERROR(status);
  checkpoint_offset_ = state.end_offset;
  checkpoint_tail_ = state.segments.empty() ? -1 : state.segments.back().base_offset;
  checkpoint_changes_ = changes_;
  checkpoint_wanted_ = false;
  checkpoint_bytes_ = 0;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
