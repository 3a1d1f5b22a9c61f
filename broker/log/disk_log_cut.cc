// The log gets shorter: at its end (truncation), or at its start.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/disk_log.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// A producer whose last batches were cut off had sent the ones before just before, or is as good as new. Reading the
// headers of so much takes some 10 ms.
constexpr uint64_t kProducersWithin = 64 << 20;

}  // namespace

void DiskLog::RemoveFiles(const Segment& segment) {
  files_->Drop(index_file_id_);
  files_->Drop(segment.file_id);
  for (const std::string& name : {segment.LogName(), segment.IndexName()}) {
    const std::string gone = absl::StrCat(PathOf(name), Sv(kDeletedSuffix));
    if (file_system_->Rename(PathOf(name), gone).ok()) {
      files_->RemoveLater(gone);
    } else {
      // A full disk may refuse the longer name. What stays under the old one could come back as part of the log; and
      // the name may be needed again at once.
      RemoveTree(file_system_, PathOf(name)).IgnoreError();
    }
  }
  names_unsynced_ = true;
}

bool DiskLog::ForgetDamageFrom(int64_t offset) {
  std::vector<Damage>& damage = state_.damage;
  const bool any = !damage.empty() && damage.back().to > offset;
  while (!damage.empty() && damage.back().from >= offset) damage.pop_back();
  if (!damage.empty()) damage.back().to = std::min(damage.back().to, offset);
  return any;
}

absl::StatusOr<LogState> DiskLog::StateCutAt(int64_t offset) {
  LogState next = state_;
  size_t last = static_cast<size_t>(std::max<ptrdiff_t>(state_.SegmentOf(offset), 0));
  const Segment& cut = state_.segments[last];
  SYNOD_ASSIGN_OR_RETURN(next.index, IndexOf(last, true));
  const SegmentIndex::Entry entry = next.index.ForOffset(offset - cut.base_offset);
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(cut));
  BatchScanner scanner(file.get(), entry.position, cut.bytes, BatchScanner::Depth::kHeaders);
  uint64_t position = entry.position;
  int64_t largest_timestamp = entry.max_timestamp;
  int64_t end = cut.base_offset + entry.offset;  // of the last batch that stays
  bool more = false;
  while ((more = scanner.Next()) && scanner.header().last_offset() < offset && Follows(scanner.header(), end, false)) {
    position = scanner.next_position();
    largest_timestamp = std::max(largest_timestamp, scanner.header().max_timestamp);
    end = scanner.header().next_offset();
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  // A batch goes as a whole. Where there was none, compaction had left a gap. Behind damage nothing can be kept.
  if (!state_.gaps || (more ? !Plausible(last, scanner.header()) : !scanner.status().ok())) {
    next.end_offset = end;
  } else {
    next.end_offset = more ? std::min(offset, scanner.header().base_offset) : offset;
  }
  next.segments.resize(last + 1);
  next.segments[last].bytes = position;
  next.segments[last].largest_timestamp = largest_timestamp;
  if (next.segments[last].largest_timestamp_offset >= end) next.segments[last].largest_timestamp_offset = -1;
  next.index.CutAt(static_cast<uint32_t>(position));
  if (next.end_offset <= next.start_offset) {
    next.end_offset = next.start_offset;
    next.segments.clear();
    next.index.Clear();
  } else if (position == 0) {
    next.segments.pop_back();  // the one before is the last again
    if (last > 0) {
      SYNOD_ASSIGN_OR_RETURN(next.index, IndexOf(last - 1, true));
    }
  }
  next.epochs.CutFrom(next.end_offset);
  next.producers.CutFrom(next.end_offset);
  next.cleaned_offset = std::min(next.cleaned_offset, next.end_offset);
  return next;
}

absl::Status DiskLog::RestoreProducers() {
  if (!state_.producers.AnyLost()) return absl::OkStatus();
  size_t i = state_.segments.size();
  uint64_t bytes = 0;  // from the start of segments[i] on
  while (i > 0 && bytes < kProducersWithin) bytes += state_.segments[--i].bytes;
  ProducerTable found;
  for (bool first = true; i < state_.segments.size(); ++i, first = false) {
    uint64_t position = 0;
    if (first && bytes > kProducersWithin) {
      SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, IndexOf(i, true));
      for (const SegmentIndex::Entry& entry : index.entries()) {
        if (entry.position <= bytes - kProducersWithin) position = entry.position;
      }
    }
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(state_.segments[i]));
    BatchScanner scanner(file.get(), position, state_.segments[i].bytes, BatchScanner::Depth::kHeaders);
    while (scanner.Next()) found.Append(scanner.header(), 0);
    if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  }
  state_.producers.RestoreLost(found);
  return absl::OkStatus();
}

absl::Status DiskLog::CheckDescriptors() {
  // Such a change holds at most two files open at a time, besides those that can be evicted.
  const auto first = file_system_->Open(PathOf(kMetadataName), storage::OpenMode::kRead);
  const auto second = file_system_->Open(PathOf(kMetadataName), storage::OpenMode::kRead);
  return IsShortage(second.status()) ? second.status() : absl::OkStatus();
}

absl::Status DiskLog::TruncateTo(int64_t offset) {
  offset = std::max(offset, state_.start_offset);
  std::vector<Damage> damage = state_.damage;
  absl::StatusOr<std::optional<LogState>> next = PrepareCut(offset, ForgetDamageFrom(offset));
  if (!next.ok()) {
    state_.damage = std::move(damage);
    return next.status();
  }
  std::optional<LogState> cut = *std::move(next);
  return cut ? AsFatal(ApplyCut(*std::move(cut))) : absl::OkStatus();
}

absl::StatusOr<std::optional<LogState>> DiskLog::PrepareCut(int64_t offset, bool repairs) {
  if (repairs) {
    ++changes_;
    SYNOD_RETURN_IF_ERROR(SyncHere());
  }
  if (offset >= state_.end_offset || state_.segments.empty()) {
    state_.epochs.CutFrom(state_.end_offset);  // epochs in which this replica led and got no record
    if (repairs) {
      SYNOD_RETURN_IF_ERROR(NeedIndex());
      SYNOD_RETURN_IF_ERROR(WriteCheckpoint(state_));
    }
    return std::optional<LogState>();
  }
  SYNOD_RETURN_IF_ERROR(CheckDescriptors());
  SYNOD_ASSIGN_OR_RETURN(LogState next, StateCutAt(offset));
  // The checkpoint must not promise what goes. A crash on the way finds parts of that behind it, which is as if nothing
  // had been cut yet.
  // And where no segment is left, it alone tells at which offset the log goes on.
  const bool needed = repairs || checkpoint_offset_ > next.end_offset || next.segments.empty();
  ++changes_;
  if (needed) SYNOD_RETURN_IF_ERROR(WriteCheckpoint(next));
  return std::optional<LogState>(std::move(next));
}

absl::Status DiskLog::ApplyCut(LogState next) {
  const bool removes = next.segments.size() < state_.segments.size();
  for (size_t i = state_.segments.size(); i > next.segments.size(); --i) RemoveFiles(state_.segments[i - 1]);
  state_ = std::move(next);
  index_dropped_ = false;
  if (!state_.segments.empty()) {
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(state_.segments.back()));
    SYNOD_RETURN_IF_ERROR(file->Truncate(state_.segments.back().bytes));
    SYNOD_RETURN_IF_ERROR(file->Sync());
  }
  trusted_from_ = std::min(trusted_from_, state_.end_offset);
  written_.Clear();
  read_.Clear();
  last_closed_ = false;
  SYNOD_RETURN_IF_ERROR(RestoreProducers());
  if (removes) return SyncHere();
  // A leader's death cuts a thousand partitions at once. All the rest that SyncHere writes can wait for the next sync.
  ++cut_;
  directory_unsynced_ = names_unsynced_ = true;
  synced_offset_ = std::min(synced_offset_, state_.end_offset);
  return absl::OkStatus();
}

absl::Status DiskLog::StartAnewAt(int64_t offset) {
  LogState next;
  next.topic_id = state_.topic_id;
  next.start_offset = next.end_offset = next.cleaned_offset = offset;
  SYNOD_RETURN_IF_ERROR(CheckDescriptors());
  // Old segments without a checkpoint that names them are removed by the next start, if this one does not get to it.
  SYNOD_RETURN_IF_ERROR(WriteCheckpoint(next));
  const LogState old = std::exchange(state_, std::move(next));
  for (size_t i = old.segments.size(); i > 0; --i) RemoveFiles(old.segments[i - 1]);
  index_dropped_ = false;
  written_.Clear();
  read_.Clear();
  last_closed_ = false;
  trusted_from_ = offset;
  unsynced_indexes_.clear();
  return AsFatal(SyncHere());
}

absl::Status DiskLog::CheckpointWithoutFirst(size_t n) {
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  SYNOD_RETURN_IF_ERROR(SyncHere());
  LogState next = state_;
  next.segments.erase(next.segments.begin(), next.segments.begin() + static_cast<ptrdiff_t>(n));
  if (next.segments.empty()) next.index.Clear();
  return WriteCheckpoint(next);
}

absl::Status DiskLog::RemoveFirstSegments(size_t n) {
  if (n == 0) return absl::OkStatus();
  checkpoint_wanted_ = true;
  ++changes_;
  // A start would look for the segment in which the checkpoint ends, or find nothing that tells where the log goes on.
  int64_t tail = checkpoint_pending_ ? pending_tail_ : INT64_MAX;
  if (checkpoint_offset_ >= 0) tail = checkpoint_tail_;
  const auto needs_checkpoint = [&] {
    return n == state_.segments.size() || state_.segments[n - 1].base_offset >= tail;
  };
  if (needs_checkpoint()) {
    const absl::Status status = CheckpointWithoutFirst(n);
    if (!IsShortage(status)) SYNOD_RETURN_IF_ERROR(status);
    // Removing the others makes room for the next attempt.
    while (!status.ok() && n > 0 && needs_checkpoint()) --n;
  }
  for (size_t i = 0; i < n; ++i) RemoveFiles(state_.segments[i]);
  state_.segments.erase(state_.segments.begin(), state_.segments.begin() + static_cast<ptrdiff_t>(n));
  if (state_.segments.empty()) state_.index.Clear();
  return absl::OkStatus();
}

absl::Status DiskLog::RaiseStart(int64_t offset) {
  offset = std::min(offset, state_.end_offset);
  if (offset <= state_.start_offset) return absl::OkStatus();
  state_.start_offset = offset;
  state_.epochs.CutBelow(offset);
  while (!state_.damage.empty() && state_.damage.front().to <= offset) state_.damage.erase(state_.damage.begin());
  size_t gone = 0;
  while (gone + 1 < state_.segments.size() && state_.EndOf(gone) <= offset) ++gone;
  checkpoint_wanted_ = true;
  ++changes_;
  return RemoveFirstSegments(gone);
}

}  // namespace synod::broker::log
