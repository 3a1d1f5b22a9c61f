#include "broker/log/time_lookup.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Synod 0.1 stored the batches of some producers without max_timestamp, so the index lacks their times. They are
// found by their first timestamps, which are assumed to increase.
int64_t KnownTime(const BatchHeader& batch) {
  return batch.max_timestamp >= 0 ? batch.max_timestamp : batch.base_timestamp;
}

// KnownTime of the batch at `position`; -1 if it is corrupt.
absl::StatusOr<int64_t> KnownTimeAt(storage::Readable* file, uint64_t position, uint64_t end) {
  BatchScanner scanner(file, position, end, BatchScanner::Depth::kHeaders);
  if (scanner.Next()) return KnownTime(scanner.header());
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  return int64_t{-1};
}

// Binary search: how many of `count` rising times are below `timestamp`.
template <typename TimeOf>
absl::StatusOr<size_t> CountEarlier(size_t count, int64_t timestamp, TimeOf time_of) {
  size_t low = 0;
  while (low < count) {
    const size_t middle = low + (count - low) / 2;
    SYNOD_ASSIGN_OR_RETURN(const int64_t time, time_of(middle));
    if (time < timestamp) {
      low = middle + 1;
    } else {
      count = middle;
    }
  }
  return low;
}

// Where the search for `timestamp` begins in a segment. Reads only if the segment begins without max_timestamp.
absl::StatusOr<uint64_t> SearchStart(const SegmentIndex& index, storage::Readable* file, uint64_t end,
                                     int64_t timestamp) {
  const std::vector<SegmentIndex::Entry>& entries = index.entries();
  const auto untimed = static_cast<size_t>(
      std::count_if(entries.begin(), entries.end(), [](const auto& entry) { return entry.max_timestamp < 0; }));
  const auto time_of = [&](size_t i) { return KnownTimeAt(file, entries[i].position, end); };
  SYNOD_ASSIGN_OR_RETURN(const size_t earlier, CountEarlier(untimed, timestamp, time_of));
  if (earlier == untimed) return uint64_t{index.ForTime(timestamp).position};
  return earlier == 0 ? uint64_t{0} : entries[earlier - 1].position;
}

}  // namespace

TimeMatch TimeLookup::FindInBatch(const BatchScanner& scanner, int64_t timestamp, int64_t limit_offset) const {
  const BatchHeader& batch = scanner.header();
  const int64_t from = std::max(batch.base_offset, segments_.state().start_offset);
  std::string unpacked;
  std::string_view records;
  if (!UnpackRecords(scanner.batch(), &unpacked, &records).ok()) {
    // An earlier offset is a safe answer: the client skips no record.
    return from < limit_offset ? TimeMatch{batch.max_timestamp, from, LeaderEpoch(batch.leader_epoch)} : TimeMatch{};
  }
  RecordReader reader(records);
  Record record;
  while (reader.Next(&record)) {
    const int64_t offset = batch.base_offset + record.offset_delta;
    if (offset >= limit_offset) break;
    if (offset >= from && record.timestamp(batch) >= timestamp)
      return {record.timestamp(batch), offset, LeaderEpoch(batch.leader_epoch)};
  }
  return {};
}

absl::StatusOr<TimeMatch> TimeLookup::FindTimeIn(size_t i, uint64_t position, int64_t timestamp, int64_t limit_offset) {
  const Segment& segment = segments_[i];
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
  LoopRead reads(std::move(file), &missing_);
  BatchScanner headers(&reads, position, segment.bytes, BatchScanner::Depth::kHeaders);
  using Range = std::pair<uint64_t, uint64_t>;  // of one batch in the file; empty: none
  const auto find_in = [&](Range batch) -> absl::StatusOr<TimeMatch> {
    if (batch.first == batch.second) return TimeMatch{};
    BatchScanner whole(&reads, batch.first, batch.second, BatchScanner::Depth::kWhole);
    if (!whole.Next()) return whole.status();
    // The answer has the batch's base offset and leader epoch, which no checksum covers (B33).
    const BatchHeader& found = whole.header();
    BatchScanner after(&reads, batch.second, segment.bytes, BatchScanner::Depth::kHeaders);
    const bool has_next = after.Next();
    if (!after.status().ok() && !absl::IsDataLoss(after.status())) return after.status();
    const int64_t next = has_next ? after.header().base_offset : segments_.EndOf(i);
    const bool fits = segments_.state().gaps ? found.next_offset() <= next : found.next_offset() == next;
    if (!segments_.IsPlausible(i, found) || (!fits && after.status().ok()))
      return absl::DataLossError(absl::StrCat(segment.LogName(), ": the batch at byte ", batch.first, " is corrupt"));
    return FindInBatch(whole, timestamp, limit_offset);
  };
  Range untimed;  // the last batch without max_timestamp that begins too early: its later records may match
  while (headers.Next()) {
    const BatchHeader& batch = headers.header();
    if (batch.base_offset >= limit_offset && segments_.IsPlausible(i, batch)) break;
    const Range range(headers.position(), headers.next_position());
    if (batch.last_offset() < segments_.state().start_offset || KnownTime(batch) < 0) continue;
    if (KnownTime(batch) < timestamp) {
      if (batch.max_timestamp < 0) untimed = range;
      continue;
    }
    for (const Range& candidate : {std::exchange(untimed, Range()), range}) {
      SYNOD_ASSIGN_OR_RETURN(const TimeMatch match, find_in(candidate));
      if (match.offset >= 0) return match;
    }
  }
  if (!headers.status().ok()) return headers.status();
  return find_in(untimed);
}

absl::StatusOr<TimeMatch> TimeLookup::FindTime(int64_t timestamp_ms, int64_t limit_offset) {
  missing_.Begin();
  std::vector<size_t> untimed;  // the segments in which no batch has max_timestamp
  for (size_t i = 0; i < segments_.size(); ++i) {
    if (segments_[i].bytes > 0 && segments_[i].largest_timestamp < 0) untimed.push_back(i);
  }
  const auto first_time = [&](size_t n) -> absl::StatusOr<int64_t> {
    const Segment& segment = segments_[untimed[n]];
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(untimed[n]));
    LoopRead reads(std::move(file), &missing_);
    return KnownTimeAt(&reads, 0, segment.bytes);
  };
  SYNOD_ASSIGN_OR_RETURN(const size_t earlier, CountEarlier(untimed.size(), timestamp_ms, first_time));
  const size_t first_untimed = earlier == 0 ? 0 : untimed[earlier - 1];
  for (size_t i = 0; i < segments_.size() && segments_[i].base_offset < limit_offset; ++i) {
    const Segment& segment = segments_[i];
    const bool may_match = segment.largest_timestamp < 0 ? segment.bytes > 0 && i >= first_untimed
                                                         : segment.largest_timestamp >= timestamp_ms;
    if (!may_match) continue;
    SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(i, &missing_));
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
    LoopRead reads(std::move(file), &missing_);
    SYNOD_ASSIGN_OR_RETURN(const uint64_t position, SearchStart(index, &reads, segment.bytes, timestamp_ms));
    SYNOD_ASSIGN_OR_RETURN(const TimeMatch match, FindTimeIn(i, position, timestamp_ms, limit_offset));
    if (match.offset >= 0) return match;
  }
  return TimeMatch{};
}

absl::StatusOr<int64_t> TimeLookup::LargestTimeIn(size_t i, int64_t limit_offset) {
  const Segment& segment = segments_[i];
  const int64_t known = segment.largest_timestamp_offset;
  if (known >= segments_.state().start_offset && segments_.EndOf(i) <= limit_offset) return segment.largest_timestamp;
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
  LoopRead reads(std::move(file), &missing_);
  BatchScanner scanner(&reads, 0, segment.bytes, BatchScanner::Depth::kHeaders);
  int64_t largest = -1;
  while (scanner.Next() && scanner.header().last_offset() < limit_offset) {
    if (scanner.header().last_offset() >= segments_.state().start_offset)
      largest = std::max(largest, scanner.header().max_timestamp);
  }
  if (!scanner.status().ok()) return scanner.status();
  return largest;
}

absl::StatusOr<TimeMatch> TimeLookup::FindLargestTime(int64_t limit_offset) {
  missing_.Begin();
  int64_t largest = -1;
  size_t where = 0;
  for (size_t i = 0; i < segments_.size() && segments_[i].base_offset < limit_offset; ++i) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t here, LargestTimeIn(i, limit_offset));
    if (here <= largest) continue;
    largest = here;
    where = i;
  }
  if (largest < 0) return TimeMatch{};
  SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(where, &missing_));
  return FindTimeIn(where, index.ForTime(largest).position, largest, limit_offset);
}

}  // namespace synod::broker::log
