// Finds the records of one partition by timestamp.
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/loop_reads.h"
#include "broker/log/partition_log.h"
#include "broker/log/segment_list.h"

namespace synod::broker::log {

// Loop thread only. Keeps no state between lookups. Matches lie between the start of the log and `limit_offset`.
class TimeLookup {
 public:
  // Both must outlive it. `missing` records what a lookup did not find in the page cache.
  TimeLookup(SegmentList* segments, MissingBytes* missing) : segments_(*segments), missing_(*missing) {}

  // See PartitionLog.
  absl::StatusOr<TimeMatch> FindTime(int64_t timestamp_ms, int64_t limit_offset);
  absl::StatusOr<TimeMatch> FindLargestTime(int64_t limit_offset);

 private:
  // The first record with at least `timestamp` in the scanner's current batch.
  TimeMatch FindInBatch(const BatchScanner& scanner, int64_t timestamp, int64_t limit_offset) const;
  // Searches segment i from byte `position`.
  absl::StatusOr<TimeMatch> FindTimeIn(size_t i, uint64_t position, int64_t timestamp, int64_t limit_offset);
  // Returns -1 if segment i has no record in range.
  absl::StatusOr<int64_t> LargestTimeIn(size_t i, int64_t limit_offset);

  SegmentList& segments_;
  MissingBytes& missing_;
};

}  // namespace synod::broker::log
