#include "broker/log/intact_batches.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "broker/model/record_batch.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Index entries are at most about 2 MB apart in a segment of 1 GB, plus the size of a batch.
constexpr uint64_t kSearchedBytesMax = 8 << 20;

class ResumeSearch {
 public:
  ResumeSearch(const SegmentList& segments, size_t i, storage::File* file, const IntactPrefix& prefix)
      : segments_(segments), i_(i), file_(*file), prefix_(prefix), end_{segments[i].bytes, segments.EndOf(i)} {}

  absl::StatusOr<BatchBoundary> Run(const SegmentIndex& index) {
    const uint64_t corrupt = prefix_.last_suspect;
    SYNOD_ASSIGN_OR_RETURN(const std::string header, Read(corrupt, kBatchHeaderBytes));
    if (header.size() < kBatchHeaderBytes) return end_;
    const BatchHeader claimed = BatchHeader::Decode(header);
    SYNOD_ASSIGN_OR_RETURN(std::optional<BatchBoundary> known,
                           BatchAt(corrupt + std::max(claimed.size_bytes(), kBatchHeaderBytes)));
    // Most corruption leaves the header alone.
    if (known.has_value() && claimed.Fault().empty() && known->offset == claimed.next_offset()) return *known;
    for (auto entry = index.entries().begin(); !known.has_value() && entry != index.entries().end(); ++entry) {
      if (entry->position <= corrupt) continue;
      SYNOD_ASSIGN_OR_RETURN(known, BatchAt(entry->position));
    }
    return FirstThatLeadsTo(known.value_or(end_));
  }

 private:
  absl::StatusOr<std::string> Read(uint64_t position, uint64_t count) {
    if (position >= end_.position) return std::string();
    std::string bytes(std::min(count, end_.position - position), '\0');
    SYNOD_ASSIGN_OR_RETURN(const size_t got, file_.Read(position, bytes.size(), bytes.data()));
    bytes.resize(got);
    return bytes;
  }

  std::optional<BatchHeader> LaterBatch(std::string_view bytes) const {
    if (bytes.size() < kBatchHeaderBytes) return std::nullopt;
    const BatchHeader batch = BatchHeader::Decode(bytes);
    if (batch.base_offset <= prefix_.batches_end || !segments_.IsPlausible(i_, batch)) return std::nullopt;
    return batch;
  }

  absl::StatusOr<std::optional<BatchBoundary>> BatchAt(uint64_t position) {
    if (position == end_.position) return end_;
    SYNOD_ASSIGN_OR_RETURN(const std::string header, Read(position, kBatchHeaderBytes));
    const std::optional<BatchHeader> batch = LaterBatch(header);
    return batch.has_value() ? std::optional(BatchBoundary{position, batch->base_offset}) : std::nullopt;
  }

  // A record's value can hold a batch too, so one counts only if it and its successors end exactly at `known`.
  absl::StatusOr<BatchBoundary> FirstThatLeadsTo(const BatchBoundary& known) {
    const uint64_t from = std::max(prefix_.last_suspect + kBatchHeaderBytes,
                                   known.position - std::min(known.position, kSearchedBytesMax));
    if (from >= known.position) return known;
    SYNOD_ASSIGN_OR_RETURN(const std::string bytes, Read(from, known.position - from));
    std::optional<BatchBoundary> first;
    int64_t next = 0;
    for (size_t at = 0; at < bytes.size();) {
      const std::optional<BatchHeader> batch = LaterBatch(std::string_view(bytes).substr(at));
      if (!batch.has_value() || batch->size_bytes() > bytes.size() - at) {
        first.reset();
        ++at;
        continue;
      }
      // Of two batches that do not fit together, either may have a wrong base offset.
      if (!first.has_value()) {
        first = BatchBoundary{from + at, batch->base_offset};
      } else if (!segments_.Follows(*batch, next)) {
        first.reset();
      }
      next = batch->next_offset();
      at += batch->size_bytes();
    }
    return first.has_value() && next <= known.offset ? *first : known;
  }

  const SegmentList& segments_;
  const size_t i_;
  storage::File& file_;
  const IntactPrefix& prefix_;
  const BatchBoundary end_;
};

}  // namespace

absl::StatusOr<IntactPrefix> FindIntactPrefix(SegmentList* segments, size_t i, const SegmentIndex::Entry& entry,
                                              BatchScanner scanner, int64_t offset) {
  IntactPrefix kept{entry.position, entry.max_timestamp, (*segments)[i].base_offset + entry.offset};
  // No checksum covers a base offset. One that is too high looks like a gap, until the next batch overlaps it.
  IntactPrefix certain = kept;
  bool more = scanner.Next();
  const auto follows = [&](int64_t end) { return segments->Follows(scanner.header(), end); };
  for (; more && scanner.header().last_offset() < offset && follows(kept.batches_end); more = scanner.Next()) {
    const BatchHeader& batch = scanner.header();
    const IntactPrefix longer{scanner.next_position(), std::max(kept.largest_timestamp, batch.max_timestamp),
                              batch.next_offset()};
    certain = batch.base_offset > kept.batches_end ? kept : longer;
    kept = longer;
  }
  const BatchHeader after = scanner.header();
  if (!more) {
    kept.corrupt = !scanner.status().ok();
  } else if (!follows(kept.batches_end)) {
    kept = certain;
    kept.corrupt = true;
  } else {
    kept.corrupt = !segments->IsPlausible(i, after) ||
                   (after.base_offset > kept.batches_end && scanner.Next() && !follows(after.next_offset()));
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return segments->OnReadFailed(i, scanner.status());
  kept.last_suspect = more ? scanner.position() : scanner.next_position();
  kept.end_offset = kept.batches_end;
  if (segments->state().gaps && !kept.corrupt) kept.end_offset = more ? std::min(offset, after.base_offset) : offset;
  return kept;
}

absl::StatusOr<BatchBoundary> SkipCorruption(SegmentList* segments, size_t i, storage::File* file,
                                             const SegmentIndex& index, const IntactPrefix& prefix) {
  const absl::StatusOr<BatchBoundary> found = ResumeSearch(*segments, i, file, prefix).Run(index);
  return found.ok() ? found : segments->OnReadFailed(i, found.status());
}

}  // namespace synod::broker::log
