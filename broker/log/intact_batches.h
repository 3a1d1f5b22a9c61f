// Finds where the intact batches of a segment end, and where they resume after corruption.
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/segment_index.h"
#include "broker/log/segment_list.h"

namespace synod::broker::log {

// The batches of a segment that end at or before an offset.
struct IntactPrefix {
  uint64_t bytes = 0;
  int64_t largest_timestamp = -1;
  int64_t batches_end = 0;  // the offset after the last batch
  int64_t end_offset = 0;   // the same, or higher if compaction has left a gap
  bool corrupt = false;     // it ends because the next batch is corrupt
  // The position of the last batch that may be the corrupt one. If two overlap after a gap, either may be.
  uint64_t last_suspect = 0;
};

struct BatchBoundary {
  uint64_t position = 0;
  int64_t offset = 0;

  SegmentIndex::Entry EntryIn(const Segment& segment, int64_t max_timestamp) const {
    return {static_cast<uint32_t>(offset - segment.base_offset), static_cast<uint32_t>(position), max_timestamp};
  }
};

// Follows the batches of segment `i` up to `offset`, from `entry`, at which `scanner` starts.
absl::StatusOr<IntactPrefix> FindIntactPrefix(SegmentList* segments, size_t i, const SegmentIndex::Entry& entry,
                                              BatchScanner scanner, int64_t offset);

// The first batch of segment `i` after the corruption that ends `prefix`, or else the end of the segment. It waits for
// the disk. `file` and `index` are the segment's.
absl::StatusOr<BatchBoundary> SkipCorruption(SegmentList* segments, size_t i, storage::File* file,
                                             const SegmentIndex& index, const IntactPrefix& prefix);

}  // namespace synod::broker::log
