#include "broker/log/range_repair.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/log/batch_scanner.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

absl::Status DoesNotFit() { return absl::FailedPreconditionError("the batches do not fit between the intact ones"); }

// An index that was rebuilt from corrupt headers can be wrong about the batches that `bytes` has at `position`.
bool IndexAgrees(const SegmentIndex& index, int64_t base_offset, uint64_t position, std::string_view bytes) {
  return std::ranges::all_of(index.entries(), [&](const SegmentIndex::Entry& entry) {
    if (entry.position < position || entry.position >= position + bytes.size()) return true;
    const std::string_view rest = bytes.substr(entry.position - position);
    return rest.size() >= kBatchHeaderBytes && BatchHeader::Decode(rest).base_offset == base_offset + entry.offset;
  });
}

}  // namespace

std::optional<OffsetRange> RangeRepair::Next(int64_t compacted_offset) const {
  const LogState& state = segments_.state();
  if (state.damage.empty() || segments_.empty()) return std::nullopt;
  OffsetRange range{std::max(state.damage.front().from, state.start_offset), state.damage.front().to};
  for (const Damage& damage : state.damage) {
    if (damage.from <= range.to) range.to = std::max(range.to, damage.to);
  }
  range.to = std::min(range.to, state.end_offset);
  // Of a lost tail, and of segments that were lost with the checkpoint, the log no longer knows the epochs.
  const bool known = range.from < range.to && state.epochs.At(range.from) != kNoEpoch;
  return known && range.from >= compacted_offset ? std::optional(range) : std::nullopt;
}

absl::StatusOr<RangeRepair::Patch> RangeRepair::Admit(size_t i, const OffsetRange& range,
                                                      std::string_view fetched) const {
  const LogState& state = segments_.state();
  Patch patch;
  absl::Status stopped = absl::InvalidArgumentError("the first batch is corrupt");
  for (std::string_view rest = fetched; rest.size() >= kBatchHeaderBytes; rest = fetched.substr(patch.bytes.size())) {
    const BatchHeader batch = BatchHeader::Decode(rest);
    if (!batch.Fault().empty() || batch.size_bytes() > rest.size() ||
        !ChecksumMatches(rest.substr(0, batch.size_bytes()))) {
      break;
    }
    stopped = absl::FailedPreconditionError("the other replica has other records there");
    const bool continues = patch.batches.empty() ? batch.base_offset <= range.from && range.from < batch.next_offset()
                                                 : batch.base_offset == patch.to();
    if (!continues || batch.base_offset >= range.to || !segments_.IsPlausible(i, batch)) break;
    stopped = absl::FailedPreconditionError("the state of the transactions must be restored too");
    if (state.transactions_in_doubt && TransactionTable::Concerns(batch)) break;
    patch.batches.push_back(batch);
    patch.bytes = fetched.substr(0, patch.bytes.size() + batch.size_bytes());
  }
  if (patch.batches.empty()) return stopped;
  return patch;
}

absl::StatusOr<IntactPrefix> RangeRepair::FindPlace(size_t i, const SegmentIndex& index, int64_t offset) {
  const Segment& segment = segments_[i];
  const absl::StatusOr<std::shared_ptr<storage::File>> file = segments_.Open(i);
  if (!file.ok()) return segments_.OnReadFailed(i, file.status());
  // The batch before it confirms the position, because the index alone may be wrong.
  const SegmentIndex::Entry entry =
      offset > segment.base_offset ? index.ForOffset(offset - 1 - segment.base_offset) : SegmentIndex::Entry();
  return FindIntactPrefix(&segments_, i, entry,
                          {file->get(), entry.position, segment.bytes, BatchScanner::Depth::kWhole}, offset);
}

absl::Status RangeRepair::Write(const OffsetRange& range, std::string_view fetched) {
  const size_t i = segments_.Locate(range.from);
  const Segment& segment = segments_[i];
  const bool active = i + 1 == segments_.size();
  SYNOD_ASSIGN_OR_RETURN(const Patch patch, Admit(i, range, fetched));
  SYNOD_RETURN_IF_ERROR(directory_.CheckDescriptors());
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  // The log's start has passed the first batches of the lost segment.
  if (i == 0 && !active && segment.bytes == 0 && patch.from() > segment.base_offset) return AddSegment(i, patch);
  absl::StatusOr<SegmentIndex> index = segments_.IndexOf(i);
  if (!index.ok()) return segments_.OnReadFailed(i, index.status());
  SYNOD_ASSIGN_OR_RETURN(const IntactPrefix place, FindPlace(i, *index, patch.from()));
  if (place.batches_end != patch.from()) {
    const LogState& state = segments_.state();
    if (state.gaps || place.batches_end < state.start_offset || place.batches_end > patch.from()) return DoesNotFit();
    // An earlier batch is corrupt too, and comes first.
    segments_.AddDamage({place.batches_end, range.from});
    syncer_.OnChanged();
    return absl::OkStatus();
  }
  const uint64_t end = place.bytes + patch.bytes.size();
  if (end < segment.bytes && patch.to() == segments_.EndOf(i)) return DoesNotFit();
  if (end <= segment.bytes) return Overwrite(i, *std::move(index), place, patch);
  // The file was cut short, or the next one is missing. No intact batch may follow in it.
  if (active || range.to < segments_.EndOf(i)) return DoesNotFit();
  const bool full = static_cast<int64_t>(end) > std::min<int64_t>(settings_.segment_bytes, INT32_MAX) ||
                    patch.to() - segment.base_offset > INT32_MAX;
  if (full && place.bytes == segment.bytes && segment.bytes > 0) return AddSegment(i, patch);
  return Overwrite(i, *std::move(index), place, patch);
}

void RangeRepair::Describe(const Patch& patch, const IntactPrefix& place, Segment* segment, SegmentIndex* index) const {
  index->CutAt(static_cast<uint32_t>(place.bytes));
  uint64_t position = place.bytes;
  int64_t largest = place.largest_timestamp;
  for (const BatchHeader& batch : patch.batches) {
    index->Add(BatchBoundary{position, batch.base_offset}.EntryIn(*segment, largest), settings_.index_interval_bytes);
    position += batch.size_bytes();
    largest = std::max(largest, batch.max_timestamp);
    if (batch.max_timestamp <= segment->largest_timestamp) continue;
    segment->largest_timestamp = batch.max_timestamp;
    segment->largest_timestamp_offset = batch.base_offset;
  }
  segment->bytes = std::max(segment->bytes, position);
  segment->untimed_write_ms = Segment::kUnknown;
}

// A missing index is rebuilt when it is needed.
absl::Status RangeRepair::WriteIndex(const Segment& segment, const SegmentIndex& index) {
  const absl::Status status =
      WriteFile(directory_.file_system(), directory_.PathOf(segment.IndexName()), index.Encode(segment.bytes));
  return IsShortage(status) ? absl::OkStatus() : status;
}

absl::Status RangeRepair::Overwrite(size_t i, SegmentIndex index, const IntactPrefix& place, const Patch& patch) {
  Segment segment = segments_[i];
  const bool grows = place.bytes + patch.bytes.size() > segment.bytes;
  if (grows) SYNOD_RETURN_IF_ERROR(directory_.files()->space()->Admit(patch.bytes.size()));
  SYNOD_ASSIGN_OR_RETURN(const std::shared_ptr<storage::File> file, segments_.Open(i));
  SYNOD_RETURN_IF_ERROR(file->WriteAt(place.bytes, patch.bytes));
  directory_.AddUnsyncedFile(directory_.PathOf(segment.LogName()));
  if (grows || !IndexAgrees(index, segment.base_offset, place.bytes, patch.bytes)) {
    Describe(patch, place, &segment, &index);
    if (i + 1 < segments_.size()) SYNOD_RETURN_IF_ERROR(WriteIndex(segment, index));
  }
  segments_.OnRepaired(segment, std::move(index), patch.to());
  syncer_.OnChanged();
  syncer_.RequireCheckpoint();
  return absl::OkStatus();
}

absl::Status RangeRepair::AddSegment(size_t i, const Patch& patch) {
  const Segment before = segments_[i];
  // The next segment's time is later than the lost one's, so nothing expires sooner.
  Segment segment{.base_offset = patch.from(),
                  .created_ms = before.bytes == 0 ? before.created_ms : segments_[i + 1].created_ms,
                  .file_id = directory_.files()->NewId(),
                  .first_open_offset = before.first_open_offset};
  if (segments_.state().transactions.used())
    segment.first_open_offset = std::min(before.first_open_offset, before.base_offset);
  SegmentIndex index;
  Describe(patch, {}, &segment, &index);
  SYNOD_RETURN_IF_ERROR(directory_.files()->space()->Admit(patch.bytes.size()));
  // Recovery removes the file until a checkpoint lists it.
  const std::string path = directory_.PathOf(segment.LogName());
  SYNOD_RETURN_IF_ERROR(WriteFile(directory_.file_system(), path, patch.bytes));
  SYNOD_RETURN_IF_ERROR(WriteIndex(segment, index));
  directory_.AddUnsyncedFile(path);
  directory_.MarkNamesUnsynced();
  segments_.OnRepaired(segment, std::move(index), patch.to());
  if (before.bytes == 0) segments_.DeleteFirst(1);
  syncer_.OnChanged();
  syncer_.RequireCheckpoint();
  return absl::OkStatus();
}

}  // namespace synod::broker::log
