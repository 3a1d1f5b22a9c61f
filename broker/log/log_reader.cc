#include "broker/log/log_reader.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/read_error.h"
#include "broker/log/segment_records.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::log {
namespace {

// Batches that are smaller on average are copied: that is cheaper than a system call for each header.
constexpr size_t kInPlaceBatchBytesMin = 4 << 10;

// Whether `after`, the bytes behind a batch, show that its length is right.
bool ConfirmsLength(const BatchHeader& batch, std::string_view after) {
  return after.size() >= kBatchHeaderBytes && BatchHeader::Decode(after).base_offset == batch.next_offset();
}

// Whether the batch is in the page cache and has the right checksum. It does not read a mapping, which could wait for
// the disk.
bool IsIntactInMemory(storage::File* file, uint64_t position, size_t size) {
  const auto bytes = std::make_unique_for_overwrite<char[]>(size);
  const absl::StatusOr<size_t> got = file->ReadFromMemory(position, size, bytes.get());
  return got.ok() && *got == size && ChecksumMatches({bytes.get(), size});
}

}  // namespace

absl::StatusOr<LogReader::Place> LogReader::FindPlace(size_t i, int64_t offset, MissingBytes* missing) {
  const Segment& segment = segments_[i];
  const PositionCache::Place cached = segments_.NearestPosition(i, offset);
  Place place{i, cached.position, cached.offset};
  if (offset <= place.offset) return place;
  SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(i, missing));
  const SegmentIndex::Entry entry = index.ForOffset(offset - segment.base_offset);
  if (entry.position > place.position) place = {i, entry.position, segment.base_offset + entry.offset};
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
  LoopRead reads(std::move(file), missing);
  BatchScanner scanner(&reads, place.position, segment.bytes, BatchScanner::Depth::kHeaders);
  Place previous = place;
  while (scanner.Next() && scanner.header().last_offset() < offset && segments_.Follows(scanner.header(), place.offset))
    previous = std::exchange(place, {i, scanner.next_position(), scanner.header().next_offset()});
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  if (!segments_.state().gaps || scanner.header().base_offset == place.offset) return place;
  // A corrupt length that leads to a later batch looks like a gap.
  BatchScanner whole(&reads, previous.position, place.position, BatchScanner::Depth::kWhole);
  if (whole.Next() || whole.status().ok()) return place;
  if (absl::IsDataLoss(whole.status())) return previous;
  return whole.status();
}

absl::StatusOr<LogReader::Place> LogReader::FindPlacePastDamage(size_t i, int64_t offset) {
  const Segment& segment = segments_[i];
  const absl::StatusOr<SegmentIndex> index = segments_.IndexOf(i);
  if (!index.ok()) return segments_.OnReadFailed(i, index.status());
  const absl::StatusOr<std::shared_ptr<storage::File>> file = segments_.Open(i);
  if (!file.ok()) return segments_.OnReadFailed(i, file.status());
  for (SegmentIndex::Entry entry = index->ForOffset(offset - segment.base_offset);;) {
    const BatchScanner scanner(file->get(), entry.position, segment.bytes, BatchScanner::Depth::kWhole);
    SYNOD_ASSIGN_OR_RETURN(const IntactPrefix prefix, FindIntactPrefix(&segments_, i, entry, scanner, offset));
    if (!prefix.corrupt) return Place{i, prefix.bytes, prefix.batches_end};
    SYNOD_ASSIGN_OR_RETURN(const BatchBoundary resumed, SkipCorruption(&segments_, i, file->get(), *index, prefix));
    const absl::Status damaged = RecordDamage(i, {prefix.batches_end, resumed.offset});
    if (offset < resumed.offset) return damaged;
    segments_.NoteReadPosition({segment.base_offset, resumed.offset, resumed.position});
    entry = resumed.EntryIn(segment, prefix.largest_timestamp);
  }
}

LogReader::Run LogReader::Validate(const Place& place, std::string_view bytes, int64_t limit_offset) const {
  const uint64_t left = segments_[place.segment].bytes - place.position;
  Run run;
  run.next_offset = place.offset;
  while (bytes.size() - run.bytes >= kBatchHeaderBytes) {
    const std::string_view rest = bytes.substr(run.bytes);
    const BatchHeader batch = BatchHeader::Decode(rest);
    if (!segments_.IsPlausible(place.segment, batch) || !segments_.Follows(batch, run.next_offset) ||
        batch.size_bytes() > left - run.bytes) {
      run.damaged = true;
      break;
    }
    if (batch.size_bytes() > rest.size() || batch.base_offset >= limit_offset) break;
    const bool delimited = batch.size_bytes() == left - run.bytes
                               ? batch.next_offset() == segments_.EndOf(place.segment)
                               : ConfirmsLength(batch, rest.substr(batch.size_bytes()));
    const bool trusted = delimited && segments_.IsTrusted(place.segment, batch);
    if (!trusted && !ChecksumMatches(rest.substr(0, batch.size_bytes()))) {
      run.damaged = true;
      break;
    }
    // Only now, because a corrupt last offset may be what reaches the limit.
    if (batch.last_offset() >= limit_offset) break;
    run.last_gap.reset();
    if (batch.base_offset > run.next_offset) run.last_gap = {run.bytes, run.next_offset};
    run.bytes += batch.size_bytes();
    run.next_offset = batch.next_offset();
  }
  return run;
}

absl::Status LogReader::DropFalseGap(const Place& place, const std::shared_ptr<storage::File>& file, Run* run) {
  std::array<char, kBatchHeaderBytes> header{};
  const uint64_t position = place.position + run->bytes;
  if (!run->last_gap.has_value() || position + header.size() > segments_[place.segment].bytes) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(missing_.Read(file, position, header.size(), header.data()).status());
  const BatchHeader next = BatchHeader::Decode({header.data(), header.size()});
  if (segments_.IsPlausible(place.segment, next) && next.base_offset < run->next_offset)
    *run = {.bytes = run->last_gap->position, .next_offset = run->last_gap->offset, .damaged = true};
  return absl::OkStatus();
}

absl::StatusOr<LogReader::Run> LogReader::ReadSegment(const Place& place, int64_t limit_offset, size_t max_bytes,
                                                      bool at_least_one, std::string* out) {
  const Segment& segment = segments_[place.segment];
  const size_t before = out->size();
  const uint64_t left = segment.bytes - place.position;
  size_t want = std::min<uint64_t>(left, at_least_one ? std::max(max_bytes, kBatchHeaderBytes) : max_bytes);
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(place.segment));
  while (true) {
    out->resize(before + want);
    absl::StatusOr<size_t> got = missing_.Read(file, place.position, want, out->data() + before);
    if (!got.ok()) {
      out->resize(before);
      return AsReadError(got.status());
    }
    const std::string_view bytes = std::string_view(*out).substr(before, *got);
    Run run = Validate(place, bytes, limit_offset);
    if (run.bytes == 0 && !run.damaged && at_least_one && bytes.size() >= kBatchHeaderBytes) {
      const BatchHeader first = BatchHeader::Decode(bytes);
      if (first.base_offset < limit_offset && first.size_bytes() > want) {
        want = first.size_bytes();
        continue;
      }
    }
    if (const absl::Status status = DropFalseGap(place, file, &run); !status.ok()) {
      out->resize(before);
      return AsReadError(status);
    }
    run.ends_segment = run.bytes == left;
    const bool short_file = bytes.size() < want;
    // A wrong length may have led here.
    const bool wrong_end = run.ends_segment
                               ? !segments_.state().gaps && run.next_offset < segments_.EndOf(place.segment)
                               : left - run.bytes < kBatchHeaderBytes;
    run.damaged = run.damaged || short_file || wrong_end;
    out->resize(before + run.bytes);
    return run;
  }
}

absl::Status LogReader::RecordDamage(size_t i, const Damage& found) {
  const Damage damage{std::max(found.from, segments_.state().start_offset), found.to};
  if (damage.from >= damage.to || segments_.state().IsDamaged(damage)) return DamageStatus(found);
  SLOG_ERROR("{}: offsets {} to {} are corrupt", directory_.PathOf(segments_[i].LogName()), damage.from, damage.to - 1);
  segments_.AddDamage(damage);
  syncer_.OnChanged();
  syncer_.RequireCheckpoint();
  return DamageStatus(damage);
}

absl::Status LogReader::DamageStatus(const Damage& damage) const {
  return absl::DataLossError(
      absl::StrCat(directory_.path(), ": offsets ", damage.from, " to ", damage.to - 1, " are corrupt"));
}

absl::StatusOr<size_t> LogReader::Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                       std::string* out) {
  if (offset < segments_.state().start_offset || offset > segments_.state().end_offset) {
    return absl::OutOfRangeError(absl::StrCat(directory_.path(), ": offset ", offset, " is outside the range ",
                                              segments_.state().start_offset, " to ", segments_.state().end_offset));
  }
  // A reader that has rejected a checksum asks for no bytes (B46). That adds no read, only checksums of what is served.
  if (max_bytes == 0) segments_.DistrustPageCache();
  limit_offset = std::min(limit_offset, segments_.state().end_offset);
  const auto next = std::ranges::upper_bound(segments_.state().damage, offset, {}, &Damage::to);
  std::optional<Damage> ahead;
  if (next != segments_.state().damage.end() && next->from < std::max(limit_offset, offset + 1)) ahead = *next;
  if (ahead.has_value() && ahead->from <= offset) return DamageStatus(*ahead);
  if (offset >= limit_offset) return size_t{0};
  missing_.Begin();
  const size_t before = out->size();
  const absl::Status status = ReadSegments(offset, ahead ? ahead->from : limit_offset, max_bytes, at_least_one, out);
  // Compaction has left nothing before the damage.
  if (status.ok() && ahead.has_value() && at_least_one && out->size() == before) return DamageStatus(*ahead);
  // Return what could be read. The next read starts at the first batch that could not.
  if (status.ok() || ((absl::IsUnavailable(status) || IsReadError(status)) && out->size() > before))
    return out->size() - before;
  out->resize(before);
  return status;
}

absl::Status LogReader::ReadSegments(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                     std::string* out) {
  size_t got = 0;
  for (size_t i = segments_.Locate(offset); i < segments_.size(); ++i) {
    if (segments_[i].base_offset >= limit_offset || (got >= max_bytes && (got > 0 || !at_least_one))) break;
    absl::StatusOr<Place> place = FindPlace(i, offset, &missing_);
    if (!place.ok()) return segments_.OnReadFailed(i, place.status());
    const size_t room = max_bytes - std::min(max_bytes, got);
    absl::StatusOr<Run> read = ReadSegment(*place, limit_offset, room, at_least_one && got == 0, out);
    // Corruption after valid batches is reported by the next read, which starts there.
    if (read.ok() && read->damaged && got + read->bytes == 0) {
      SYNOD_ASSIGN_OR_RETURN(place, FindPlacePastDamage(i, offset));
      read = ReadSegment(*place, limit_offset, room, at_least_one, out);
    }
    if (!read.ok()) return segments_.OnReadFailed(i, read.status());
    const Run& run = *read;
    if (run.damaged && got + run.bytes == 0) return RecordDamage(i, {offset, segments_.EndOf(i)});
    got += run.bytes;
    if (run.bytes > 0) {
      offset = last_read_end_ = run.next_offset;  // the client will probably continue here
      segments_.NoteReadPosition({segments_[i].base_offset, offset, place->position + run.bytes});
    }
    if (!run.ends_segment) break;
  }
  return absl::OkStatus();
}

std::optional<LogReader::Run> LogReader::ValidateInPlace(const Place& place, storage::File* file, int64_t limit_offset,
                                                         size_t max_bytes, bool at_least_one) const {
  const uint64_t left = segments_[place.segment].bytes - place.position;
  Run run;
  run.next_offset = place.offset;
  // The length of the last batch is confirmed by the next header, or by the end of the segment.
  for (size_t batches = 0; run.bytes < left || run.next_offset != segments_.EndOf(place.segment); ++batches) {
    if (batches * kInPlaceBatchBytesMin > run.bytes + kInPlaceBytesMin / 2) return std::nullopt;
    std::array<char, kBatchHeaderBytes> header{};
    const absl::StatusOr<size_t> got = file->ReadFromMemory(place.position + run.bytes, header.size(), header.data());
    if (!got.ok() || *got != header.size()) return std::nullopt;
    const BatchHeader batch = BatchHeader::Decode({header.data(), header.size()});
    if (!segments_.IsPlausible(place.segment, batch) || batch.base_offset != run.next_offset ||
        batch.size_bytes() > left - run.bytes) {
      return std::nullopt;
    }
    const bool fits = run.bytes + batch.size_bytes() <= max_bytes || (at_least_one && batches == 0);
    if (!fits || batch.last_offset() >= limit_offset) break;
    if (!segments_.IsTrusted(place.segment, batch) &&
        !IsIntactInMemory(file, place.position + run.bytes, batch.size_bytes())) {
      return std::nullopt;
    }
    run.bytes += batch.size_bytes();
    run.next_offset = batch.next_offset();
  }
  return run;
}

std::shared_ptr<const FileRecords> LogReader::ReadInPlace(int64_t offset, int64_t limit_offset, size_t max_bytes,
                                                          bool at_least_one) {
  const LogState& state = segments_.state();
  limit_offset = std::min(limit_offset, state.end_offset);
  if (!can_send_pages_.value_or(true) || offset < state.start_offset || !state.damage.empty()) return nullptr;
  if (std::min(max_bytes, ReadableBytes(offset, limit_offset)) < kInPlaceBytesMin) return nullptr;
  const size_t i = segments_.Locate(offset);
  std::shared_ptr<const void> slot = directory_.files()->TakeSendSlot();
  if (i + 1 != segments_.size() || slot == nullptr) return nullptr;
  absl::StatusOr<std::shared_ptr<storage::File>> file = segments_.Open(i);
  if (!file.ok() || storage::DescriptorOf(**file) < 0) return nullptr;
  if (!can_send_pages_.has_value()) can_send_pages_ = storage::CanSendPages(**file);
  if (!*can_send_pages_) return nullptr;

  MissingBytes not_loaded;  // Read will miss the same bytes
  const absl::StatusOr<Place> place = FindPlace(i, offset, &not_loaded);
  if (!place.ok()) return nullptr;
  const std::optional<Run> run = ValidateInPlace(*place, file->get(), limit_offset, max_bytes, at_least_one);
  if (!run.has_value() || run->bytes < kInPlaceBytesMin) return nullptr;
  std::unique_ptr<storage::MappedBytes> mapped = storage::MappedBytes::Map(**file, place->position, run->bytes);
  if (mapped == nullptr || !mapped->InMemory(0, run->bytes)) return nullptr;
  segments_.NoteReadPosition({segments_[i].base_offset, run->next_offset, place->position + run->bytes});
  last_read_end_ = run->next_offset;
  return std::make_shared<SegmentRecords>(*std::move(file), place->position, std::move(mapped),
                                          segments_.WatchContents(), std::move(slot));
}

int64_t LogReader::SkipUnreadable(int64_t offset) const {
  for (const Damage& damage : segments_.state().damage) {
    if (offset >= damage.from && offset < damage.to) return damage.to;
  }
  const int64_t end = segments_.empty() ? segments_.state().end_offset : segments_.EndOf(segments_.Locate(offset));
  for (const Damage& damage : segments_.state().damage) {
    if (damage.from > offset) return std::min(end, damage.from);
  }
  return end;
}

uint64_t LogReader::EstimatePosition(size_t i, int64_t offset) const {
  const Segment& segment = segments_[i];
  const int64_t end = segments_.EndOf(i);
  if (offset >= end) return segment.bytes;
  const PositionCache::Place place = segments_.NearestPosition(i, offset);
  if (place.offset >= offset) return place.position;
  // Assume that all records after the known position have the same size.
  const double share = static_cast<double>(offset - place.offset) / static_cast<double>(end - place.offset);
  return place.position + static_cast<uint64_t>(share * static_cast<double>(segment.bytes - place.position));
}

size_t LogReader::ReadableBytes(int64_t offset, int64_t limit_offset) const {
  limit_offset = std::min(limit_offset, segments_.state().end_offset);
  if (offset >= limit_offset || segments_.empty()) return 0;
  const size_t first = segments_.Locate(offset);
  const size_t last = segments_.Locate(limit_offset - 1);
  uint64_t bytes = EstimatePosition(last, limit_offset);
  for (size_t i = first; i < last; ++i) bytes += segments_[i].bytes;
  const uint64_t skipped = EstimatePosition(first, offset);
  return bytes > skipped ? bytes - skipped : 1;
}

}  // namespace synod::broker::log
