#include "broker/log/range_repair.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/log/batch_scanner.h"
#include "broker/log/placeholder.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// The damage that has `offset`, or else an empty range there.
Damage DamageAround(const LogState& state, int64_t offset) {
  const auto found = std::ranges::upper_bound(state.damage, offset, {}, &Damage::to);
  return found != state.damage.end() && found->from <= offset ? *found : Damage{offset, offset};
}

OffsetRange VisibleRange(const LogState& state, size_t i) {
  return {std::max(state.segments[i].base_offset, state.start_offset), state.EndOf(i)};
}

absl::Status SegmentHasChanged() { return absl::AbortedError("the segment changed during its repair"); }

}  // namespace

int64_t RangeRepair::RequiredCleanedOffset(int64_t from) const {
  // Without compaction, records that return do no harm unless their tombstones are gone.
  const int64_t offset =
      parts_.settings.compact ? state().CompactedOffset(parts_.rewind.value()) : parts_.purged.value();
  return from < offset ? std::min(offset, state().end_offset) : 0;
}

bool RangeRepair::NeedsEarlierRecords(const OffsetRange& range, int64_t their_purged_offset) const {
  if (their_purged_offset <= range.from) return false;
  return state().transactions.used() || state().cleaned_offset < std::min(range.to, their_purged_offset);
}

int64_t RangeRepair::PurgedOffsetAfter(const Patch& patch, int64_t theirs) const {
  const int64_t own = parts_.purged.value();
  if (theirs <= patch.range.from) return own;
  // A follower that is copying this log notices a removed marker only by a new value.
  const bool may_remove_markers = state().transactions.used() && own < state().cleaned_offset;
  return std::max(own + (may_remove_markers ? 1 : 0), std::min(theirs, patch.range.to));
}

void RangeRepair::OnChanged() {
  parts_.syncer.OnChanged();
  parts_.syncer.RequireCheckpoint();
}

void RangeRepair::AddDamage(const Damage& damage) {
  SLOG_ERROR("{}: offsets {} to {} are corrupt or missing", parts_.directory.path(), damage.from, damage.to - 1);
  parts_.segments.AddDamage(damage);
  OnChanged();
}

absl::Status RangeRepair::OnFileMissing(int64_t offset) {
  const size_t i = parts_.segments.Locate(offset);
  const Segment& segment = parts_.segments[i];
  const std::string path = parts_.directory.PathOf(segment.LogName());
  if (!absl::IsNotFound(parts_.directory.file_system()->Open(path, storage::OpenMode::kRead).status()))
    return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(WriteFile(parts_.directory.file_system(), path, ""));
  parts_.directory.files()->Drop(segment.file_id);
  parts_.directory.MarkNamesUnsynced();
  if (i + 1 == parts_.segments.size()) parts_.segments.SealActive();
  if (const Damage all = VisibleRange(state(), i); all.from < all.to) AddDamage(all);
  return absl::OkStatus();
}

void RangeRepair::Reopen(int64_t offset) {
  parts_.directory.files()->Drop(parts_.segments[parts_.segments.Locate(offset)].file_id);
}

// ---- finding the damaged bytes ----

absl::StatusOr<IntactPrefix> RangeRepair::FindPlace(size_t i, const SegmentIndex& index, int64_t offset) {
  SegmentList& segments = parts_.segments;
  const Segment& segment = segments[i];
  if (offset <= segment.base_offset || (segments.IsUnreadable(i) && offset <= state().start_offset))
    return IntactPrefix{.batches_end = segment.base_offset};
  const absl::StatusOr<std::shared_ptr<storage::File>> file = segments.Open(i);
  if (!file.ok()) return segments.OnReadFailed(i, file.status());
  // The batch before it confirms the position, because the index alone may be wrong.
  for (SegmentIndex::Entry entry = index.ForOffset(offset - 1 - segment.base_offset);;) {
    const BatchScanner scanner(file->get(), entry.position, segment.bytes, BatchScanner::Depth::kWhole);
    SYNOD_ASSIGN_OR_RETURN(const IntactPrefix prefix, FindIntactPrefix(&segments, i, entry, scanner, offset));
    if (!prefix.corrupt || prefix.batches_end >= offset) return prefix;
    SYNOD_ASSIGN_OR_RETURN(const BatchBoundary resumed, SkipCorruption(&segments, i, file->get(), index, prefix));
    const Damage found{std::max(prefix.batches_end, state().start_offset), resumed.offset};
    if (found.from < found.to && !state().IsDamaged(found)) {
      AddDamage(found);
      return absl::AbortedError("more records are corrupt");
    }
    if (resumed.offset > offset) return prefix;
    entry = resumed.EntryIn(segment, prefix.largest_timestamp);
  }
}

absl::StatusOr<BatchBoundary> RangeRepair::FindRest(size_t i, const SegmentIndex& index, int64_t offset) {
  offset = std::max(offset, DamageAround(state(), offset - 1).to);
  if (offset >= parts_.segments.EndOf(i)) return BatchBoundary{parts_.segments[i].bytes, parts_.segments.EndOf(i)};
  SYNOD_ASSIGN_OR_RETURN(const IntactPrefix before, FindPlace(i, index, offset));
  return BatchBoundary{before.bytes, offset};
}

// No checksum covers a base offset. If a copied batch reaches beyond the damage, the batch that seemed to follow the
// damage has a wrong one, and its records must be fetched too.
absl::Status RangeRepair::CheckEndOfDamage(size_t i, const SegmentIndex& index, const Damage& known,
                                           const Patch& patch) {
  const auto straddles = [&known](const BatchHeader& batch) {
    return batch.base_offset < known.to && known.to < batch.next_offset();
  };
  Damage more{known.to, parts_.segments.EndOf(i)};
  if (known.from == known.to || more.from >= more.to || std::ranges::none_of(patch.batches, straddles))
    return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const IntactPrefix place, FindPlace(i, index, patch.range.to));
  SYNOD_ASSIGN_OR_RETURN(const std::shared_ptr<storage::File> file, parts_.segments.Open(i));
  BatchScanner next(file.get(), place.bytes, parts_.segments[i].bytes, BatchScanner::Depth::kHeaders);
  if (next.Next() && next.header().base_offset >= patch.range.to)
    more.to = std::min(more.to, next.header().base_offset);
  AddDamage(more);
  return absl::AbortedError("more records are corrupt");
}

// ---- writing ----

absl::StatusOr<int64_t> RangeRepair::Write(const RangeCopy& copy, int64_t goal) {
  const int64_t from = copy.range.from;
  if (parts_.segments.empty() || from < state().start_offset || from >= state().end_offset) return SegmentHasChanged();
  if (draft() > SegmentDraft::State::kOpen) return absl::UnavailableError("a repaired segment is being installed");
  // A replica that only copied a compacted log cannot be made to compact it under another cleanup policy.
  const int64_t cleaned = std::max(copy.cleaned_offset, parts_.settings.compact ? 0 : copy.purged_offset);
  if (cleaned < RequiredCleanedOffset(from))
    return absl::UnavailableError("the other replica has not compacted as far");
  const size_t i = parts_.segments.Locate(from);
  if (draft() == SegmentDraft::State::kOpen && (parts_.draft.end_offset() != from || parts_.draft.FindSegment() != i)) {
    DropDraft();
    return SegmentHasChanged();
  }
  return WritePatch(i, copy, goal);
}

absl::StatusOr<int64_t> RangeRepair::WritePatch(size_t i, const RangeCopy& copy, int64_t goal) {
  SegmentList& segments = parts_.segments;
  // A patch may become a segment, and retention erases only whole ones.
  const auto max_bytes = static_cast<size_t>(parts_.settings.segment_bytes);
  SYNOD_ASSIGN_OR_RETURN(const Patch patch, AdmitCopy(state(), i, parts_.purged.value(), copy, max_bytes));
  SYNOD_RETURN_IF_ERROR(parts_.directory.CheckDescriptors());
  SYNOD_RETURN_IF_ERROR(segments.LoadActiveIndex());
  SYNOD_RETURN_IF_ERROR(Learn(patch, copy.compacted_offset));
  const int64_t purged = PurgedOffsetAfter(patch, copy.purged_offset);
  if (draft() == SegmentDraft::State::kNone) {
    const bool replaces_file =
        segments.IsUnreadable(i) && copy.range.from == VisibleRange(state(), i).from && goal >= segments.EndOf(i);
    absl::StatusOr<SegmentIndex> index = replaces_file ? SegmentIndex() : segments.IndexOf(i);
    if (!index.ok()) return segments.OnReadFailed(i, index.status());
    const Damage known = DamageAround(state(), copy.range.from);
    SYNOD_RETURN_IF_ERROR(CheckEndOfDamage(i, *index, known, patch));
    const int64_t from = std::min(patch.range.from, known.from);
    SYNOD_ASSIGN_OR_RETURN(const IntactPrefix place, FindPlace(i, *index, from));
    SegmentSplice splice(segments[i], *std::move(index), place, parts_.settings.index_interval_bytes);
    if (state().IsDamaged({copy.range.from, patch.range.to}) && !segments.IsUnreadable(i)) {
      SYNOD_ASSIGN_OR_RETURN(const bool written, WriteInPlace(i, splice, place, patch));
      if (written && purged > parts_.purged.value()) SYNOD_RETURN_IF_ERROR(parts_.purged.Store(purged));
      if (written) return patch.range.to;
    }
    SYNOD_RETURN_IF_ERROR(parts_.draft.Open(std::move(splice), patch.range.from));
  }
  const bool full = IsFull(parts_.draft.splice(), patch);
  SYNOD_RETURN_IF_ERROR(parts_.draft.Add(patch, purged));
  if (full || patch.range.to >= std::min(goal, segments.EndOf(i))) SYNOD_RETURN_IF_ERROR(CompleteDraft());
  return patch.range.to;
}

// All of it is true whether or not the batches then reach the disk.
absl::Status RangeRepair::Learn(const Patch& patch, int64_t their_compacted_offset) {
  SegmentList& segments = parts_.segments;
  if (!state().transactions.used() && std::ranges::any_of(patch.batches, TransactionTable::Concerns))
    SYNOD_RETURN_IF_ERROR(parts_.directory.files()->PreventDowngrade(parts_.directory.path()));
  parts_.syncer.OnChanged();
  std::string_view rest = patch.bytes;
  for (const BatchHeader& batch : patch.batches) {
    if (!segments.LearnEpoch(LeaderEpoch(batch.leader_epoch), std::max(batch.base_offset, state().start_offset)))
      return absl::FailedPreconditionError("the other replica has other leader epochs there");
    if (batch.control()) segments.transactions().LearnMarker(batch, rest, segments.active().created_ms);
    rest.remove_prefix(batch.size_bytes());
  }
  const auto first_transactional = std::ranges::find_if(
      patch.batches, [](const BatchHeader& batch) { return TransactionTable::Concerns(batch) && !batch.control(); });
  if (first_transactional != patch.batches.end()) segments.LearnTransactionAt(first_transactional->base_offset);
  // It is a filler, unless compaction has removed all that the producers had written there.
  const bool has_records = std::ranges::any_of(
      patch.batches, [](const BatchHeader& batch) { return !batch.control() && batch.record_count > 0; });
  if (!has_records && patch.range.from >= their_compacted_offset) segments.producers().ForgetBatchesIn(patch.range);
  for (const AbortedTransaction& aborted : patch.aborted) segments.transactions().LearnAbort(aborted);
  RewindState rewind = parts_.rewind.value();
  if (their_compacted_offset <= std::max(patch.range.from, rewind.compacted_offset)) return absl::OkStatus();
  rewind.compacted_offset = their_compacted_offset;
  return parts_.rewind.Store(rewind);
}

bool RangeRepair::IsFull(const SegmentSplice& splice, const Patch& patch) const {
  const auto bytes = static_cast<int64_t>(splice.position() + patch.bytes.size());
  const int64_t most = std::max(parts_.settings.segment_bytes, static_cast<int64_t>(splice.old().bytes));
  return bytes > std::min<int64_t>(most, INT32_MAX) || patch.range.to - splice.old().base_offset > INT32_MAX;
}

absl::Status RangeRepair::CompleteDraft() {
  const std::optional<size_t> i = parts_.draft.FindSegment();
  if (!i.has_value()) return SegmentHasChanged();
  const SegmentSplice& splice = parts_.draft.splice();
  SYNOD_ASSIGN_OR_RETURN(const BatchBoundary rest, FindRest(*i, splice.old_index(), parts_.draft.end_offset()));
  if (rest.position < splice.kept_bytes()) return absl::FailedPreconditionError("the segment's index is wrong");
  // Recovery removes an empty last segment. The next append closes this one.
  if (*i + 1 == parts_.segments.size() && splice.position() == 0 && rest.position == splice.old().bytes)
    return absl::UnavailableError("the log would end without a batch");
  parts_.draft.Complete(rest.position, rest.offset);
  return absl::OkStatus();
}

absl::StatusOr<bool> RangeRepair::WriteInPlace(size_t i, SegmentSplice splice, const IntactPrefix& place,
                                               const Patch& patch) {
  const Segment& segment = splice.old();
  SYNOD_ASSIGN_OR_RETURN(const BatchBoundary rest, FindRest(i, splice.old_index(), patch.range.to));
  if (place.bytes == segment.bytes && i + 1 < parts_.segments.size()) {
    // The file was cut short, or the next one is missing.
    const bool at_base = !patch.batches.empty() && patch.batches.front().base_offset == segment.base_offset;
    const bool continues = place.batches_end == patch.range.from && !IsFull(splice, patch);
    const bool grows = patch.batches.empty() || at_base || continues;
    SYNOD_RETURN_IF_ERROR(grows ? Overwrite(i, std::move(splice), patch) : AddSegment(i, patch));
    return true;
  }
  // Without gaps the two logs have the same bytes, so a part of the damage can be overwritten too.
  const uint64_t end = place.bytes + patch.bytes.size();
  const bool begins_damage = place.batches_end == patch.range.from ||
                             (state().gaps && DamageAround(state(), patch.range.to - 1).from >= patch.range.from);
  const bool fits =
      patch.range.to == rest.offset ? end == rest.position : end < rest.position && !state().gaps && patch.IsDense();
  if (!begins_damage || !fits) return false;
  SYNOD_RETURN_IF_ERROR(Overwrite(i, std::move(splice), patch));
  return true;
}

// A missing index is rebuilt when it is needed.
absl::Status RangeRepair::WriteIndex(const SegmentSplice& splice) {
  const Segment& segment = splice.segment();
  const absl::Status status = WriteFile(parts_.directory.file_system(), parts_.directory.PathOf(segment.IndexName()),
                                        splice.index().Encode(segment.bytes));
  return IsShortage(status) ? absl::OkStatus() : status;
}

absl::Status RangeRepair::Overwrite(size_t i, SegmentSplice splice, const Patch& patch) {
  const uint64_t end = splice.position() + patch.bytes.size();
  if (end > splice.old().bytes) SYNOD_RETURN_IF_ERROR(parts_.directory.files()->space()->Admit(patch.bytes.size()));
  if (!patch.bytes.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const std::shared_ptr<storage::File> file, parts_.segments.Open(i));
    SYNOD_RETURN_IF_ERROR(file->WriteAt(splice.position(), patch.bytes));
    parts_.directory.AddUnsyncedFile(parts_.directory.PathOf(splice.old().LogName()));
  }
  splice.Add(patch);
  splice.Resume(std::min(end, splice.old().bytes), patch.range.to);
  if (i + 1 < parts_.segments.size()) SYNOD_RETURN_IF_ERROR(WriteIndex(splice));
  parts_.segments.OnRepaired(splice.segment(), splice.index(), patch.range, !patch.IsDense());
  OnChanged();
  return absl::OkStatus();
}

absl::Status RangeRepair::AddSegment(size_t i, const Patch& patch) {
  SegmentList& segments = parts_.segments;
  const Segment before = segments[i];
  // The next segment's time is later than the lost one's, so nothing expires sooner.
  Segment segment{.base_offset = patch.batches.front().base_offset,
                  .created_ms = before.bytes == 0 ? before.created_ms : segments[i + 1].created_ms,
                  .file_id = parts_.directory.files()->NewId(),
                  .first_open_offset = before.first_open_offset};
  if (state().transactions.used()) segment.first_open_offset = std::min(before.first_open_offset, before.base_offset);
  SegmentSplice splice(segment, {}, {}, parts_.settings.index_interval_bytes);
  splice.Add(patch);
  SYNOD_RETURN_IF_ERROR(parts_.directory.files()->space()->Admit(patch.bytes.size()));
  // Recovery removes the file until a checkpoint lists it.
  const std::string path = parts_.directory.PathOf(segment.LogName());
  SYNOD_RETURN_IF_ERROR(WriteFile(parts_.directory.file_system(), path, patch.bytes));
  SYNOD_RETURN_IF_ERROR(WriteIndex(splice));
  parts_.directory.AddUnsyncedFile(path);
  parts_.directory.MarkNamesUnsynced();
  if (i == 0 && before.bytes == 0 && segment.base_offset <= state().start_offset) segments.DeleteFirst(1);
  segments.OnRepaired(splice.segment(), splice.index(), patch.range, !patch.IsDense());
  OnChanged();
  return absl::OkStatus();
}

// ---- giving records up ----

// One for each leader epoch, so that the follower can verify the records if they turn up.
std::string RangeRepair::PlaceholderFor(const OffsetRange& gap) const {
  const LeaderEpoch epoch = std::max(state().epochs.At(gap.from), LeaderEpoch(0));
  const int64_t epoch_end = state().epochs.EndOf(epoch, state().end_offset).end_offset;
  return EncodePlaceholder(gap.from, epoch_end > gap.from ? std::min(gap.to, epoch_end) : gap.to, epoch,
                           state().producers);
}

absl::StatusOr<GapFiller> RangeRepair::PlanFiller(const OffsetRange& gap) {
  SegmentList& segments = parts_.segments;
  if (!state().IsDamaged(gap)) return SegmentHasChanged();
  const Segment& at = segments[segments.Locate(gap.from)];
  GapFiller filler{.file_system = parts_.directory.files()->file_system(),
                   .gap = gap,
                   .timestamp = FillerTimestamp(at),
                   .epochs = state().epochs,
                   .transactions = state().transactions};
  if (!state().transactions.used()) return filler;
  // Whatever is open at the gap has a batch from here on.
  int64_t offset = std::max(std::min(at.first_open_offset, at.base_offset), state().start_offset);
  while (offset < state().end_offset) {
    const Damage damage = DamageAround(state(), offset);
    if (damage.to > offset) {
      offset = damage.to;
      continue;
    }
    const size_t i = segments.Locate(offset);
    const auto next = std::ranges::upper_bound(state().damage, offset, {}, &Damage::from);
    const int64_t end = next == state().damage.end() ? segments.EndOf(i) : std::min(segments.EndOf(i), next->from);
    uint64_t position = 0;
    if (offset > segments[i].base_offset) {
      SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments.IndexOf(i));
      SYNOD_ASSIGN_OR_RETURN(const IntactPrefix place, FindPlace(i, index, offset));
      position = place.bytes;
    }
    filler.extents.push_back({parts_.directory.PathOf(segments[i].LogName()), position, segments[i].bytes, end});
    offset = end;
  }
  return filler;
}

}  // namespace synod::broker::log
