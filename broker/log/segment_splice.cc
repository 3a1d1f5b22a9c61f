#include "broker/log/segment_splice.h"

#include <algorithm>

namespace synod::broker::log {

SegmentSplice::SegmentSplice(const Segment& old, SegmentIndex old_index, const IntactPrefix& place,
                             int64_t index_interval_bytes)
    : old_(old),
      old_index_(std::move(old_index)),
      kept_bytes_(place.bytes),
      interval_(index_interval_bytes),
      largest_timestamp_(place.largest_timestamp),
      segment_(old),
      index_(old_index_) {
  segment_.bytes = place.bytes;
  segment_.untimed_write_ms = Segment::kUnknown;
  if (segment_.largest_timestamp_offset >= place.batches_end) segment_.largest_timestamp_offset = -1;
  index_.CutAt(static_cast<uint32_t>(place.bytes));
}

void SegmentSplice::Add(const Patch& patch) {
  for (const BatchHeader& batch : patch.batches) {
    index_.Add(BatchBoundary{segment_.bytes, batch.base_offset}.EntryIn(segment_, largest_timestamp_), interval_);
    segment_.bytes += batch.size_bytes();
    largest_timestamp_ = std::max(largest_timestamp_, batch.max_timestamp);
    if (batch.max_timestamp <= segment_.largest_timestamp) continue;
    segment_.largest_timestamp = batch.max_timestamp;
    segment_.largest_timestamp_offset = batch.base_offset;
  }
}

void SegmentSplice::Resume(uint64_t position, int64_t offset) {
  for (const SegmentIndex::Entry& entry : old_index_.entries()) {
    if (entry.position < position || old_.base_offset + entry.offset < offset) continue;
    index_.Add({entry.offset, static_cast<uint32_t>(entry.position - position + segment_.bytes),
                std::max(entry.max_timestamp, largest_timestamp_)},
               interval_);
  }
  segment_.bytes += old_.bytes - position;
}

}  // namespace synod::broker::log
