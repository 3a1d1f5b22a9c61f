// Finding and reading batches.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/disk_log.h"
#include "broker/log/shortage.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

int64_t DiskLog::size_bytes() const {
  uint64_t bytes = 0;
  for (const Segment& segment : state_.segments) bytes += segment.bytes;
  return static_cast<int64_t>(bytes);
}

void DiskLog::DropIndex() {
  if (!CheckpointIsCurrent()) return;
  state_.index = SegmentIndex();
  index_dropped_ = true;
}

absl::Status DiskLog::NeedIndex() {
  if (state_.segments.empty()) index_dropped_ = false;
  if (!index_dropped_) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file,
                         file_system_->Open(PathOf(kCheckpointName), storage::OpenMode::kRead));
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, storage::ReadWhole(file.get()));
  absl::StatusOr<LogState> checkpoint = LogState::Decode(bytes);
  if (checkpoint.ok()) {
    state_.index = std::move(checkpoint->index);
  } else {
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> segment, Open(state_.segments.back()));
    Segment described = state_.segments.back();
    int64_t end = 0;
    SYNOD_RETURN_IF_ERROR(
        Describe(segment.get(), described.bytes, settings_.index_interval_bytes, &described, &state_.index, &end));
  }
  index_dropped_ = false;
  return absl::OkStatus();
}

absl::StatusOr<SegmentIndex> DiskLog::IndexOf(size_t i, bool wait) {
  if (i + 1 == state_.segments.size()) {
    SYNOD_RETURN_IF_ERROR(NeedIndex());
    return state_.index;
  }
  const Segment& segment = state_.segments[i];
  absl::StatusOr<std::shared_ptr<storage::File>> stored =
      file_system_->Open(PathOf(segment.IndexName()), storage::OpenMode::kRead);
  if (stored.ok()) {
    absl::StatusOr<std::string> bytes = wait ? storage::ReadWhole(stored->get()) : ReadWholeFromMemory(*stored);
    if (absl::IsUnavailable(bytes.status())) files_->Put(index_file_id_, *stored);
    if (!bytes.ok() && !absl::IsDataLoss(bytes.status())) return bytes.status();
    absl::StatusOr<SegmentIndex> index = bytes.ok() ? SegmentIndex::Decode(*bytes, segment.bytes) : bytes.status();
    if (index.ok()) return index;
  } else if (!absl::IsNotFound(stored.status()) && !absl::IsDataLoss(stored.status())) {
    return stored.status();
  }
  SLOG_INFO("{}: the index is missing or not of this segment, and is made again", PathOf(segment.IndexName()));
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(segment));
  Segment described = segment;
  SegmentIndex index;
  int64_t end = 0;
  SYNOD_RETURN_IF_ERROR(Describe(file.get(), segment.bytes, settings_.index_interval_bytes, &described, &index, &end));
  // Reads work on a full disk too.
  const absl::Status written = WriteFile(file_system_, PathOf(segment.IndexName()), index.Encode(segment.bytes));
  if (!IsShortage(written)) SYNOD_RETURN_IF_ERROR(written);
  return index;
}

absl::StatusOr<std::string> DiskLog::ReadWholeFromMemory(const std::shared_ptr<storage::File>& file) {
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string bytes(size, '\0');
  SYNOD_ASSIGN_OR_RETURN(const size_t got, missing_.Read(file, 0, bytes.size(), bytes.data()));
  bytes.resize(got);
  return bytes;
}

absl::StatusOr<uint64_t> DiskLog::Find(size_t i, int64_t offset) {
  const Segment& segment = state_.segments[i];
  PositionCache::Place place{segment.base_offset, segment.base_offset, 0};
  if (offset <= segment.base_offset) return uint64_t{0};
  written_.Improve(segment.base_offset, offset, &place);
  read_.Improve(segment.base_offset, offset, &place);
  if (place.offset == offset) return place.position;
  SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, IndexOf(i, false));
  const SegmentIndex::Entry entry = index.ForOffset(offset - segment.base_offset);
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(segment));
  LoopRead reads(std::move(file), &missing_);
  BatchScanner scanner(&reads, std::max<uint64_t>(place.position, entry.position), segment.bytes,
                       BatchScanner::Depth::kHeaders);
  while (scanner.Next()) {
    if (scanner.header().last_offset() >= offset) return scanner.position();
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  return scanner.next_position();  // the end, or damage that the reader will meet
}

DiskLog::Sound DiskLog::FindSound(const Place& place, std::string_view bytes, int64_t limit_offset) const {
  const bool last = place.segment + 1 == state_.segments.size();
  const uint64_t left = state_.segments[place.segment].bytes - place.position;
  Sound sound;
  sound.next_offset = place.offset;
  while (bytes.size() - sound.bytes >= kBatchHeaderBytes) {
    const std::string_view rest = bytes.substr(sound.bytes);
    const BatchHeader batch = BatchHeader::Decode(rest);
    if (!Plausible(place.segment, batch) || !Follows(batch, sound.next_offset, sound.bytes == 0) ||
        batch.size_bytes() > left - sound.bytes) {
      sound.damaged = true;
      break;
    }
    if (batch.size_bytes() > rest.size() || batch.last_offset() >= limit_offset) break;
    if (!(last && batch.base_offset >= trusted_from_) && !ChecksumMatches(rest.substr(0, batch.size_bytes()))) {
      sound.damaged = true;
      break;
    }
    sound.bytes += batch.size_bytes();
    sound.next_offset = batch.next_offset();
  }
  return sound;
}

bool DiskLog::Plausible(size_t i, const BatchHeader& batch) const {
  return batch.Fault().empty() && batch.base_offset >= state_.segments[i].base_offset &&
         batch.next_offset() <= state_.EndOf(i) &&
         LeaderEpoch(batch.leader_epoch) == state_.epochs.At(batch.last_offset());
}

bool DiskLog::Follows(const BatchHeader& batch, int64_t offset, bool first) const {
  if (batch.last_offset() < offset) return false;
  if (batch.base_offset > offset) return state_.gaps;
  return first || batch.base_offset == offset;
}

absl::StatusOr<DiskLog::Sound> DiskLog::ReadSegment(const Place& place, int64_t limit_offset, size_t max_bytes,
                                                    bool at_least_one, std::string* out) {
  const Segment& segment = state_.segments[place.segment];
  const size_t before = out->size();
  const uint64_t left = segment.bytes - place.position;
  size_t want = std::min<uint64_t>(left, at_least_one ? std::max(max_bytes, kBatchHeaderBytes) : max_bytes);
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(segment));
  while (true) {
    out->resize(before + want);
    absl::StatusOr<size_t> got = missing_.Read(file, place.position, want, out->data() + before);
    // A sector that cannot be read is damage like any other; a file shorter than it was as well.
    if (!got.ok() && !absl::IsDataLoss(got.status())) {
      out->resize(before);
      return got.status();
    }
    const std::string_view bytes = std::string_view(*out).substr(before, got.ok() ? *got : 0);
    Sound sound = FindSound(place, bytes, limit_offset);
    if (sound.bytes == 0 && !sound.damaged && at_least_one && bytes.size() >= kBatchHeaderBytes) {
      const BatchHeader first = BatchHeader::Decode(bytes);
      if (first.last_offset() < limit_offset && first.size_bytes() > want) {
        want = first.size_bytes();
        continue;
      }
    }
    sound.damaged = sound.damaged || bytes.size() < want;
    sound.whole = sound.bytes == left;
    out->resize(before + sound.bytes);
    return sound;
  }
}

absl::Status DiskLog::NoteDamage(const Place& place) {
  const size_t i = place.segment;
  // If the header still makes sense with what follows, only this batch is given up; else everything up to the next
  // segment.
  Damage damage{place.offset, state_.EndOf(i)};
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(state_.segments[i]));
  BatchScanner scanner(file.get(), place.position, state_.segments[i].bytes, BatchScanner::Depth::kHeaders);
  if (scanner.Next() && Plausible(i, scanner.header()) && Follows(scanner.header(), place.offset, true)) {
    const BatchHeader batch = scanner.header();
    damage.from = std::max(batch.base_offset, state_.start_offset);
    if (scanner.Next() && scanner.header().base_offset >= batch.next_offset() && Plausible(i, scanner.header())) {
      damage.to = scanner.header().base_offset;
    }
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  SLOG_ERROR("{}: offsets {} to {} are damaged", PathOf(state_.segments[i].LogName()), damage.from, damage.to - 1);
  state_.AddDamage(damage);
  ++changes_;
  checkpoint_wanted_ = true;
  return DamageStatus(damage);
}

absl::Status DiskLog::DamageStatus(const Damage& damage) const {
  return absl::DataLossError(absl::StrCat(path_, ": offsets ", damage.from, " to ", damage.to - 1, " are damaged"));
}

absl::StatusOr<size_t> DiskLog::Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                     std::string* out) {
  if (offset < state_.start_offset || offset > state_.end_offset) {
    return absl::OutOfRangeError(
        absl::StrCat(path_, ": offset ", offset, " is not within ", state_.start_offset, " to ", state_.end_offset));
  }
  limit_offset = std::min(limit_offset, state_.end_offset);
  for (const Damage& damage : state_.damage) {
    if (offset >= damage.from && offset < damage.to) return DamageStatus(damage);
    if (damage.from > offset) limit_offset = std::min(limit_offset, damage.from);
  }
  if (offset >= limit_offset) return size_t{0};
  missing_.Begin();
  const size_t before = out->size();
  const absl::Status status = ReadSegments(offset, limit_offset, max_bytes, at_least_one, out);
  // What was there is given; the next read begins where this one met the disk.
  if (status.ok() || (absl::IsUnavailable(status) && out->size() > before)) return out->size() - before;
  out->resize(before);
  return status;
}

absl::Status DiskLog::ReadSegments(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                   std::string* out) {
  size_t got = 0;
  for (size_t i = static_cast<size_t>(std::max<ptrdiff_t>(state_.SegmentOf(offset), 0)); i < state_.segments.size();
       ++i) {
    if (state_.segments[i].base_offset >= limit_offset || (got >= max_bytes && (got > 0 || !at_least_one))) break;
    SYNOD_ASSIGN_OR_RETURN(const uint64_t position, Find(i, offset));
    const Place place{i, position, offset};
    const size_t room = max_bytes - std::min(max_bytes, got);
    SYNOD_ASSIGN_OR_RETURN(const Sound sound, ReadSegment(place, limit_offset, room, at_least_one && got == 0, out));
    if (sound.damaged && got + sound.bytes == 0)
      return NoteDamage(place);  // else the next read begins there, and tells
    got += sound.bytes;
    if (sound.bytes > 0) {
      offset = sound.next_offset;  // whoever read this goes on behind it
      read_.Note({state_.segments[i].base_offset, offset, position + sound.bytes});
    }
    if (!sound.whole) break;
  }
  return absl::OkStatus();
}

uint64_t DiskLog::EstimatePosition(size_t i, int64_t offset) const {
  const Segment& segment = state_.segments[i];
  const int64_t end = state_.EndOf(i);
  if (offset >= end) return segment.bytes;
  PositionCache::Place place{segment.base_offset, segment.base_offset, 0};
  written_.Improve(segment.base_offset, offset, &place);
  read_.Improve(segment.base_offset, offset, &place);
  if (place.offset >= offset) return place.position;
  // As if all records behind the place were of one size.
  const double share = static_cast<double>(offset - place.offset) / static_cast<double>(end - place.offset);
  return place.position + static_cast<uint64_t>(share * static_cast<double>(segment.bytes - place.position));
}

size_t DiskLog::ReadableBytes(int64_t offset, int64_t limit_offset) const {
  limit_offset = std::min(limit_offset, state_.end_offset);
  if (offset >= limit_offset || state_.segments.empty()) return 0;
  const size_t first = static_cast<size_t>(std::max<ptrdiff_t>(state_.SegmentOf(offset), 0));
  const size_t last = static_cast<size_t>(std::max<ptrdiff_t>(state_.SegmentOf(limit_offset - 1), 0));
  uint64_t bytes = EstimatePosition(last, limit_offset);
  for (size_t i = first; i < last; ++i) bytes += state_.segments[i].bytes;
  const uint64_t skipped = EstimatePosition(first, offset);
  return bytes > skipped ? bytes - skipped : 1;
}

}  // namespace synod::broker::log
