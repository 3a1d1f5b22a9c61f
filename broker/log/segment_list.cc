#include "broker/log/segment_list.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/log/invariant.h"
#include "broker/log/placeholder.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/segment_records.h"
#include "broker/log/shortage.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::log {
namespace {

// A follower keeps at least this much of a partition in the page cache, and about twice as much at most.
constexpr uint64_t kFollowerCachedBytes = 4 << 20;

absl::StatusOr<std::string> ReadWholeFromMemory(const std::shared_ptr<storage::File>& file, MissingBytes* missing) {
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string bytes(size, '\0');
  SYNOD_ASSIGN_OR_RETURN(const size_t got, missing->Read(file, 0, bytes.size(), bytes.data()));
  bytes.resize(got);
  return bytes;
}

}  // namespace

SegmentList::SegmentList(PartitionDirectory* directory, const TopicSettings* settings, LogState state)
    : directory_(directory), settings_(settings), state_(std::move(state)), trusted_from_(state_.end_offset) {}

int64_t SegmentList::size_bytes() const {
  uint64_t bytes = 0;
  for (const Segment& segment : state_.segments) bytes += segment.bytes;
  return static_cast<int64_t>(bytes);
}

void SegmentList::CloseFiles() {
  for (const Segment& segment : state_.segments) directory_->files()->Drop(segment.file_id);
}

void SegmentList::CheckInvariants() const {
  state_.CheckInvariants();
  SYNOD_CHECK(!index_unloaded_ || state_.index.entries().empty());
  SYNOD_CHECK_LE(trusted_from_, state_.end_offset);
}

// ---- appending ----

absl::Status SegmentList::WriteToActive(std::string_view head, const OwnedBytes& body) {
  SYNOD_VERIFY(!empty() && !active_sealed_ && !index_unloaded_, size(), " segments");
  const Segment& last = active();
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, directory_->Open(last));
  absl::Status status = file->WriteOwned(last.bytes, head, body);
  if (!IsShortage(status)) return status;
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size == last.bytes) return status;
  // Recovery ends the log at a partial batch, and would drop every segment that is written after this one.
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Truncate(last.bytes)));
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  return status;
}

absl::Status SegmentList::WriteToNewSegment(int64_t base_offset, std::string_view head, const OwnedBytes& body) {
  SYNOD_VERIFY(!index_unloaded_, "new segment at ", base_offset);
  const WriteBehind write_behind(directory_->files()->guard());
  storage::FileSystem* const file_system = directory_->file_system();
  std::string index_path;
  if (!empty()) {
    SYNOD_VERIFY(base_offset == state_.end_offset, "new segment at ", base_offset, ", end offset ", state_.end_offset);
    index_path = directory_->PathOf(active().IndexName());
    SYNOD_RETURN_IF_ERROR(WriteFile(file_system, index_path, state_.index.Encode(active().bytes)));
  }
  Segment next;
  next.base_offset = base_offset;
  next.file_id = directory_->files()->NewId();
  next.untimed_write_ms = -1;
  const std::string path = directory_->PathOf(next.LogName());
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, file_system->Open(path, storage::OpenMode::kCreate));
  directory_->MarkNamesUnsynced();
  absl::Status status = file->WriteOwned(0, head, body);
  if (IsShortage(status)) SYNOD_RETURN_IF_ERROR(AsFatal(file_system->Remove(path)));
  SYNOD_RETURN_IF_ERROR(status);
  if (!index_path.empty()) {
    directory_->AddUnsyncedFile(std::move(index_path));
    state_.index.Clear();
  }
  directory_->files()->Put(next.file_id, std::move(file));
  state_.segments.push_back(next);
  active_sealed_ = false;
  trusted_from_ = std::max(trusted_from_, base_offset);
  return absl::OkStatus();
}

void SegmentList::Add(const BatchHeader& batch, std::string_view bytes, int64_t now_ms) {
  SYNOD_CHECK(!empty() && !index_unloaded_);
  SYNOD_CHECK_GE(batch.last_offset(), state_.end_offset);
  Segment& segment = state_.segments.back();
  if (batch.max_timestamp < 0) segment.untimed_write_ms = now_ms;
  written_.Note({segment.base_offset, batch.base_offset, segment.bytes});
  state_.Add(batch, now_ms, settings_->index_interval_bytes, bytes);
}

// ---- indexes and positions ----

void SegmentList::UnloadActiveIndex() {
  state_.index = SegmentIndex();
  index_unloaded_ = true;
}

absl::Status SegmentList::LoadActiveIndex() {
  if (empty()) index_unloaded_ = false;
  if (!index_unloaded_) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(
      std::unique_ptr<storage::File> file,
      directory_->file_system()->Open(directory_->PathOf(kCheckpointName), storage::OpenMode::kRead));
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, storage::ReadWhole(file.get()));
  absl::StatusOr<LogState> checkpoint = LogState::Decode(bytes);
  if (checkpoint.ok()) {
    state_.index = std::move(checkpoint->index);
  } else {
    SYNOD_RETURN_IF_ERROR(BuildIndex(size() - 1, &state_.index));
  }
  index_unloaded_ = false;
  return absl::OkStatus();
}

absl::Status SegmentList::BuildIndex(size_t i, SegmentIndex* index) const {
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(i));
  Segment described = state_.segments[i];
  int64_t end = 0;
  return Describe(file.get(), described.bytes, settings_->index_interval_bytes, &described, index, &end);
}

absl::StatusOr<SegmentIndex> SegmentList::IndexOf(size_t i, MissingBytes* missing) {
  SYNOD_CHECK_LT(i, size());
  if (i + 1 == size()) {
    SYNOD_RETURN_IF_ERROR(LoadActiveIndex());
    return state_.index;
  }
  const Segment& segment = state_.segments[i];
  const std::string path = directory_->PathOf(segment.IndexName());
  absl::StatusOr<std::shared_ptr<storage::File>> stored =
      directory_->file_system()->Open(path, storage::OpenMode::kRead);
  if (stored.ok()) {
    absl::StatusOr<std::string> bytes =
        missing == nullptr ? storage::ReadWhole(stored->get()) : ReadWholeFromMemory(*stored, missing);
    if (absl::IsUnavailable(bytes.status())) directory_->KeepIndexOpen(*stored);
    if (!bytes.ok() && !absl::IsDataLoss(bytes.status())) return bytes.status();
    absl::StatusOr<SegmentIndex> index = bytes.ok() ? SegmentIndex::Decode(*bytes, segment.bytes) : bytes.status();
    if (index.ok()) return index;
  } else if (!absl::IsNotFound(stored.status()) && !absl::IsDataLoss(stored.status())) {
    return stored.status();
  }
  SLOG_INFO_LIMITED("{}: the index is missing, corrupt or stale; rebuilding it", path);
  SegmentIndex index;
  SYNOD_RETURN_IF_ERROR(BuildIndex(i, &index));
  // Reads work on a full disk too.
  const absl::Status written = WriteFile(directory_->file_system(), path, index.Encode(segment.bytes));
  if (!IsShortage(written)) SYNOD_RETURN_IF_ERROR(written);
  return index;
}

PositionCache::Place SegmentList::NearestPosition(size_t i, int64_t offset) const {
  const int64_t base_offset = state_.segments[i].base_offset;
  PositionCache::Place place{base_offset, base_offset, 0};
  written_.Improve(base_offset, offset, &place);
  read_.Improve(base_offset, offset, &place);
  return place;
}

void SegmentList::ClearPositions() {
  written_.Clear();
  read_.Clear();
  drop_next_ = {};
}

// ---- checking batches that were read ----

bool SegmentList::IsPlausible(size_t i, const BatchHeader& batch) const {
  return batch.Fault().empty() && !IsPlaceholder(batch) && batch.base_offset >= state_.segments[i].base_offset &&
         batch.next_offset() <= EndOf(i) && LeaderEpoch(batch.leader_epoch) == state_.epochs.At(batch.last_offset());
}

bool SegmentList::Follows(const BatchHeader& batch, int64_t offset) const {
  return batch.base_offset == offset || (batch.base_offset > offset && state_.gaps);
}

// ---- read errors ----

absl::Status SegmentList::OnReadFailed(size_t i, const absl::Status& status) {
  absl::Status error = AsReadError(status);
  if (!IsReadError(error) || unreadable_segment().has_value()) return error;
  unreadable_file_id_ = state_.segments[i].file_id;
  // If the error stays, every record of the segment needs another copy.
  if (i + 1 == size()) SealActive();
  return error;
}

std::optional<UnreadableSegment> SegmentList::unreadable_segment() const {
  if (unreadable_file_id_ == 0) return std::nullopt;
  for (size_t i = 0; i < size(); ++i) {
    const Segment& segment = state_.segments[i];
    if (IsUnreadable(i)) return UnreadableSegment{segment.base_offset, directory_->PathOf(segment.LogName()), EndOf(i)};
  }
  return std::nullopt;
}

// ---- the page cache ----

void SegmentList::DropOldPages(int64_t synced_offset) {
  LogFiles* const files = directory_->files();
  if (empty() || files->worker() == nullptr) return;
  const PositionCache::Place end{active().base_offset, state_.end_offset, active().bytes};
  if (drop_next_.segment != end.segment) drop_next_ = end;
  if (end.position - drop_next_.position < kFollowerCachedBytes || drop_next_.offset > synced_offset) return;
  const PositionCache::Place until = std::exchange(drop_next_, end);
  const std::shared_ptr<storage::File> file = files->Find(active().file_id);
  if (file == nullptr || storage::DescriptorOf(*file) < 0) return;
  trusted_from_ = std::max(trusted_from_, until.offset);
  files->worker()->Post([weak = std::weak_ptr<storage::File>(file), position = until.position] {
    if (const std::shared_ptr<storage::File> held = weak.lock()) storage::DropPages(*held, position);
  });
}

std::weak_ptr<const void> SegmentList::WatchContents() {
  if (contents_ == nullptr) contents_ = std::make_shared<char>();
  return contents_;
}

// ---- removing data ----

absl::Status SegmentList::Truncate(LogState next) {
  SYNOD_VERIFY(next.segments.size() <= size(), "keeping ", next.segments.size(), " of ", size(), " segments");
  contents_.reset();
  for (size_t i = size(); i > next.segments.size(); --i) directory_->DeleteSegment(state_.segments[i - 1]);
  if (!next.segments.empty() && state_.segments[next.segments.size() - 1].bytes >= kInPlaceBytesMin)
    may_be_in_sockets_ = true;
  state_ = std::move(next);
  index_unloaded_ = false;
  active_sealed_ = !empty() && IsUnreadable(size() - 1);
  trusted_from_ = std::min(trusted_from_, state_.end_offset);
  ClearPositions();
  if (empty()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, directory_->Open(active()));
  if (may_be_in_sockets_) {
    absl::Status detached = storage::DetachPage(file.get(), directory_->PathOf(active().LogName()), active().bytes);
    if (absl::IsUnavailable(detached)) {
      // Exiting would not help: the next start would fail at the same truncation (B12).
      SLOG_WARN_LIMITED("{}; removed records that a client has yet to receive may arrive with a wrong checksum",
                        std::string(detached.message()));
    } else if (!detached.ok()) {
      return detached;
    }
  }
  SYNOD_RETURN_IF_ERROR(file->Truncate(active().bytes));
  return file->Sync();
}

void SegmentList::Reset(LogState next) {
  SYNOD_CHECK(next.segments.empty());
  for (size_t i = size(); i > 0; --i) directory_->DeleteSegment(state_.segments[i - 1]);
  directory_->ForgetUnsyncedFiles();
  state_ = std::move(next);
  index_unloaded_ = active_sealed_ = false;
  trusted_from_ = state_.end_offset;
  ClearPositions();
}

void SegmentList::RaiseStart(int64_t offset) {
  state_.start_offset = std::max(state_.start_offset, offset);
  state_.epochs.CutBelow(state_.start_offset);
  state_.transactions.mutable_aborted()->DropBelow(state_.start_offset);
  std::vector<Damage>& damage = state_.damage;
  while (!damage.empty() && damage.front().to <= state_.start_offset) damage.erase(damage.begin());
}

absl::Status SegmentList::VerifyDeletable(size_t count) const {
  SYNOD_VERIFY(count == 0 || (count <= size() && EndOf(count - 1) <= state_.start_offset), "deleting ", count, " of ",
               size(), " segments, start offset ", state_.start_offset);
  return absl::OkStatus();
}

void SegmentList::DeleteFirst(size_t count) {
  for (size_t i = 0; i < count; ++i) directory_->DeleteSegment(state_.segments[i]);
  state_.segments.erase(state_.segments.begin(), state_.segments.begin() + static_cast<ptrdiff_t>(count));
  if (empty()) state_.index.Clear();
}

void SegmentList::ReplaceWithCompacted(const CompactionGroup& group) {
  if (group.segments.back().base_offset == active().base_offset) {
    index_unloaded_ = false;
    trusted_from_ = state_.end_offset;
  }
  for (const Segment& segment : group.segments) directory_->DeleteSegment(segment);
  group.ReplaceIn(&state_).file_id = directory_->files()->NewId();
  ClearPositions();
}

// ---- repairing ----

void SegmentList::OnRepaired(const Segment& segment, SegmentIndex index, const OffsetRange& range, bool with_gaps) {
  SYNOD_CHECK(!index_unloaded_ && segment.base_offset <= active().base_offset);
  if (segment.base_offset == active().base_offset) state_.index = std::move(index);
  const auto at = std::ranges::lower_bound(state_.segments, segment.base_offset, {}, &Segment::base_offset);
  if (at->base_offset == segment.base_offset) {
    *at = segment;
  } else {
    state_.segments.insert(at, segment);
  }
  state_.RemoveDamage(range);
  state_.gaps |= with_gaps;
  ClearPositions();
}

void SegmentList::LearnTransactionAt(int64_t offset) {
  for (Segment& segment : state_.segments) {
    if (segment.base_offset > offset) segment.first_open_offset = std::min(segment.first_open_offset, offset);
  }
}

}  // namespace synod::broker::log
