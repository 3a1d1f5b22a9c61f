#include "broker/log/log_truncator.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/intact_batches.h"
#include "broker/log/invariant.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/log/transaction_replay.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// How much of the end of the log is scanned for producers. A producer without a batch there is treated as new. Reading
// the headers takes about 10 ms if they are in memory.
constexpr uint64_t kProducersWithin = 64 << 20;
// A follower has only the last few megabytes in memory, so the scan begins with this much and widens as needed.
constexpr uint64_t kProducersFirstWithin = 1 << 20;

// Whether a scan of more of the log would restore the lost producers of `table` just as `found` does.
bool HasAllBatchesOfLost(const ProducerTable& found, const ProducerTable& table) {
  return std::all_of(table.producers().begin(), table.producers().end(), [&](const auto& entry) {
    if (!entry.second.lost()) return true;
    const auto known = found.producers().find(entry.first);
    return known != found.producers().end() && known->second.count == static_cast<int8_t>(ProducerTable::kBatches);
  });
}

}  // namespace

absl::Status LogTruncator::TruncateTo(int64_t offset, bool in_doubt) {
  offset = std::max(offset, segments_.state().start_offset);
  // Damage may begin below the start.
  const int64_t kept_end = offset > segments_.state().start_offset ? offset : 0;
  const std::vector<Damage> damage = segments_.state().damage;
  const bool was_in_doubt = segments_.state().end_in_doubt;
  segments_.RemoveDamage({kept_end, INT64_MAX});
  segments_.SetEndInDoubt(in_doubt);
  absl::StatusOr<std::optional<LogState>> prepared =
      Prepare(offset, was_in_doubt || in_doubt || damage != segments_.state().damage);
  if (!prepared.ok()) {
    for (const Damage& known : damage) segments_.AddDamage(known);
    segments_.SetEndInDoubt(was_in_doubt);
    return prepared.status();
  }
  std::optional<LogState> next = *std::move(prepared);
  const absl::Status applied = next ? Apply(*std::move(next)) : absl::OkStatus();
  // It may have stopped halfway, so the caller must not take the log for intact.
  return IsReadError(applied) ? absl::InternalError(applied.message()) : AsFatal(applied);
}

absl::StatusOr<std::optional<LogState>> LogTruncator::Prepare(int64_t offset, bool repairs_damage) {
  if (repairs_damage) {
    syncer_.OnChanged();
    SYNOD_RETURN_IF_ERROR(syncer_.SyncNow());
  }
  if (offset >= segments_.state().end_offset || segments_.empty()) {
    segments_.DropEmptyEpochs();
    if (repairs_damage) SYNOD_RETURN_IF_ERROR(syncer_.WriteCheckpoint());
    return std::optional<LogState>();
  }
  SYNOD_RETURN_IF_ERROR(directory_.CheckDescriptors());
  SYNOD_ASSIGN_OR_RETURN(LogState next, StateTruncatedTo(offset));
  SYNOD_RETURN_IF_ERROR(next.Verify());
  SYNOD_RETURN_IF_ERROR(directory_.files()->ReleaseFromWal(directory_.path()));
  // The checkpoint must not cover data that is about to be removed. After a crash halfway, recovery finds some of that
  // data after the checkpoint, as if the truncation had not begun. If no segment remains, only the checkpoint has the
  // next offset.
  const bool needed =
      repairs_damage || next.end_in_doubt || syncer_.checkpoint_offset() > next.end_offset || next.segments.empty();
  syncer_.OnChanged();
  if (needed) SYNOD_RETURN_IF_ERROR(syncer_.WriteCheckpoint(next));
  return std::optional<LogState>(std::move(next));
}

absl::StatusOr<LogState> LogTruncator::StateTruncatedTo(int64_t offset) {
  LogState next = segments_.state();
  const size_t last = segments_.Locate(offset);
  const Segment& segment = segments_[last];
  // A segment that goes whole is not read: it may have a bad sector.
  const bool whole = offset <= std::max(segment.base_offset, next.start_offset);
  next.index.Clear();
  if (!whole) {
    SYNOD_ASSIGN_OR_RETURN(next.index, segments_.IndexOf(last));
  }
  SegmentIndex::Entry entry = next.index.ForOffset(offset - segment.base_offset);
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(last));
  const auto find = [&](BatchScanner::Depth depth) {
    return FindIntactPrefix(&segments_, last, entry, {file.get(), entry.position, whole ? 0 : segment.bytes, depth},
                            offset);
  };
  SYNOD_ASSIGN_OR_RETURN(IntactPrefix kept, find(BatchScanner::Depth::kHeaders));
  // A wrong length or last offset shows only in the next header, so the checksums must tell which batch is corrupt.
  if (kept.corrupt || kept.end_offset < offset) {
    SYNOD_ASSIGN_OR_RETURN(kept, find(BatchScanner::Depth::kWhole));
  }
  while (kept.corrupt) {
    const int64_t from = std::max(kept.end_offset, next.start_offset);
    if (from >= offset) break;
    SYNOD_ASSIGN_OR_RETURN(const BatchBoundary resumed, SkipCorruption(&segments_, last, file.get(), next.index, kept));
    const Damage removed{from, std::min(resumed.offset, offset)};
    if (removed.from < removed.to && !next.IsDamaged(removed)) return RefuseForDamage(segment, {from, resumed.offset});
    if (resumed.offset > offset) break;
    entry = resumed.EntryIn(segment, kept.largest_timestamp);
    SYNOD_ASSIGN_OR_RETURN(kept, find(BatchScanner::Depth::kWhole));
  }
  next.end_offset = kept.end_offset;
  next.segments.resize(last + 1);
  Segment& shortened = next.segments[last];
  shortened.bytes = kept.bytes;
  shortened.largest_timestamp = kept.largest_timestamp;
  if (shortened.largest_timestamp_offset >= kept.batches_end) shortened.largest_timestamp_offset = -1;
  next.index.CutAt(static_cast<uint32_t>(kept.bytes));
  // Recovery would remove an empty last file, and forget the lost records that it stands for.
  while (!next.segments.empty() && next.segments.back().bytes == 0) {
    const int64_t base = next.segments.back().base_offset;
    const bool lost = !next.damage.empty() && next.damage.back().to > base;
    if (!lost && next.segments.size() <= last) break;  // emptied by compaction
    if (lost) next.end_offset = base;
    next.segments.pop_back();  // the previous segment becomes the active one
  }
  if (next.end_offset <= next.start_offset) {
    next.end_offset = next.start_offset;
    next.segments.clear();
    next.index.Clear();
  } else if (kept.bytes == 0 && !next.segments.empty()) {
    SYNOD_ASSIGN_OR_RETURN(next.index, segments_.IndexOf(next.segments.size() - 1));
  }
  // Damage that reaches `offset` goes too, although the records there should have stayed.
  next.end_in_doubt |= !next.damage.empty() && next.damage.back().to > next.end_offset;
  next.RemoveDamage({next.end_offset, INT64_MAX});
  next.epochs.CutFrom(next.end_offset);
  next.producers.CutFrom(next.end_offset);
  SYNOD_RETURN_IF_ERROR(CutTransactions(directory_.file_system(), directory_.path(), &next));
  next.cleaned_offset = std::min(next.cleaned_offset, next.end_offset);
  return next;
}

absl::Status LogTruncator::RefuseForDamage(const Segment& segment, const Damage& damage) {
  const std::string message = absl::StrCat(directory_.PathOf(segment.LogName()), ": offsets ", damage.from, " to ",
                                           damage.to - 1, " are corrupt");
  SLOG_ERROR("{}", message);
  segments_.AddDamage(damage);
  syncer_.OnChanged();
  syncer_.RequireCheckpoint();
  return AsReadError(absl::DataLossError(message));
}

absl::Status LogTruncator::RestoreProducers() {
  if (!segments_.state().producers.AnyLost()) return absl::OkStatus();
  const uint64_t most = std::min(kProducersWithin, static_cast<uint64_t>(segments_.size_bytes()));
  for (uint64_t within = kProducersFirstWithin;; within *= 4) {
    SYNOD_ASSIGN_OR_RETURN(const ProducerTable found, ScanProducers(std::min(within, kProducersWithin)));
    if (within < most && !HasAllBatchesOfLost(found, segments_.state().producers)) continue;
    segments_.RestoreProducers(found);
    return absl::OkStatus();
  }
}

absl::StatusOr<ProducerTable> LogTruncator::ScanProducers(uint64_t within) {
  size_t i = segments_.size();
  uint64_t bytes = 0;  // from the start of segments[i] on
  while (i > 0 && bytes < within) bytes += segments_[--i].bytes;
  ProducerTable found;
  for (bool first = true; i < segments_.size(); ++i, first = false) {
    uint64_t position = 0;
    if (first && bytes > within) {
      SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(i));
      for (const SegmentIndex::Entry& entry : index.entries()) {
        if (entry.position <= bytes - within) position = entry.position;
      }
    }
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
    BatchScanner scanner(file.get(), position, segments_[i].bytes, BatchScanner::Depth::kHeaders);
    while (scanner.Next()) {
      // No checksum covers the base offset.
      const BatchHeader& batch = scanner.header();
      if (batch.base_offset >= segments_[i].base_offset && batch.next_offset() <= segments_.EndOf(i))
        found.Append(batch, 0);
    }
    if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  }
  return found;
}

absl::Status LogTruncator::Apply(LogState next) {
  const bool deletes_segments = next.segments.size() < segments_.size();
  SYNOD_RETURN_IF_ERROR(segments_.Truncate(std::move(next)));
  SYNOD_RETURN_IF_ERROR(RestoreProducers());
  if (deletes_segments) return syncer_.SyncNow();
  // A leader failure truncates thousands of partitions at once, so nothing is synced here that can wait.
  syncer_.OnTruncated();
  return absl::OkStatus();
}

absl::Status LogTruncator::ResetTo(int64_t offset) {
  LogState next;
  next.topic_id = segments_.state().topic_id;
  next.start_offset = next.end_offset = next.cleaned_offset = offset;
  SYNOD_RETURN_IF_ERROR(directory_.CheckDescriptors());
  SYNOD_RETURN_IF_ERROR(directory_.files()->ReleaseFromWal(directory_.path()));
  // After a crash, recovery deletes the old segments because the checkpoint does not list them.
  SYNOD_RETURN_IF_ERROR(syncer_.WriteCheckpoint(next));
  segments_.Reset(std::move(next));
  SYNOD_RETURN_IF_ERROR(MarkStart(offset));
  return AsFatal(syncer_.SyncNow());
}

absl::Status LogTruncator::MarkStart(int64_t offset) {
  const absl::Status status = mark_.Store({mark_.value().agreed, offset});
  return IsShortage(status) ? absl::OkStatus() : status;
}

absl::Status LogTruncator::LowerStart(int64_t offset) {
  SYNOD_VERIFY(0 <= offset && offset < segments_.state().start_offset && !segments_.empty(), "lowering the start from ",
               segments_.state().start_offset, " to ", offset);
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  SYNOD_RETURN_IF_ERROR(syncer_.SyncNow());
  LogState next = segments_.state();
  next.AddDamage({offset, next.start_offset});
  next.start_offset = offset;
  if (offset < next.segments.front().base_offset) {
    const Segment empty{.base_offset = offset,
                        .created_ms = next.segments.front().created_ms,
                        .file_id = directory_.files()->NewId(),
                        .first_open_offset = next.segments.front().first_open_offset};
    SYNOD_RETURN_IF_ERROR(WriteFile(directory_.file_system(), directory_.PathOf(empty.LogName()), ""));
    next.segments.insert(next.segments.begin(), empty);
  }
  syncer_.OnChanged();
  SYNOD_RETURN_IF_ERROR(syncer_.WriteCheckpoint(next));
  segments_.LowerStart(std::move(next));
  return MarkStart(offset);
}

absl::Status LogTruncator::RaiseStart(int64_t offset) {
  offset = std::min(offset, segments_.state().end_offset);
  if (offset <= segments_.state().start_offset) return absl::OkStatus();
  segments_.RaiseStart(offset);
  size_t count = 0;
  while (count + 1 < segments_.size() && segments_.EndOf(count) <= offset) ++count;
  return DeleteFirst(count);
}

absl::Status LogTruncator::DeleteOldest(size_t count) {
  SYNOD_VERIFY(count > 0 && count <= segments_.size(), "deleting ", count, " of ", segments_.size(), " segments");
  segments_.RaiseStart(segments_.EndOf(count - 1));
  return DeleteFirst(count);
}

absl::Status LogTruncator::DeleteFirst(size_t count) {
  SYNOD_RETURN_IF_ERROR(segments_.VerifyDeletable(count));
  syncer_.RequireCheckpoint();
  syncer_.OnChanged();
  if (const int64_t start = segments_.state().start_offset; mark_.value().erased < start) {
    const absl::Status marked = mark_.Store({mark_.value().agreed, start});
    if (storage::IsOutOfDescriptors(marked)) return absl::OkStatus();
    // Only deleting segments makes room.
    if (!absl::IsResourceExhausted(marked)) SYNOD_RETURN_IF_ERROR(marked);
  }
  // Recovery needs the segment in which the checkpoint ends; with no segment at all, it needs the checkpoint's offset.
  const int64_t tail = syncer_.RecoveryTail();
  const auto needs_checkpoint = [&] {
    return count > 0 && (count == segments_.size() || segments_[count - 1].base_offset >= tail);
  };
  if (needs_checkpoint()) {
    const absl::Status status = CheckpointWithoutFirst(count);
    if (!IsShortage(status)) SYNOD_RETURN_IF_ERROR(status);
    // Deleting the older segments makes room for the next attempt.
    while (!status.ok() && needs_checkpoint()) --count;
  }
  segments_.DeleteFirst(count);
  return absl::OkStatus();
}

absl::Status LogTruncator::CheckpointWithoutFirst(size_t count) {
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  SYNOD_RETURN_IF_ERROR(syncer_.SyncNow());
  LogState next = segments_.state();
  next.segments.erase(next.segments.begin(), next.segments.begin() + static_cast<ptrdiff_t>(count));
  if (next.segments.empty()) next.index.Clear();
  return syncer_.WriteCheckpoint(next);
}

}  // namespace synod::broker::log
