// Writes another replica's batches over the first damage of a log, and leaves everything else as it is (B44).
//
// Where no compaction has been, all replicas have the same bytes, although they divide them into other segments. So the
// batches belong right after the last intact one. If the process ends before they are synced, the range is still
// listed as damaged, or is found again by its checksums.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/intact_batches.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/segment_list.h"
#include "broker/model/record_batch.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// Loop thread only. Invariant: it writes only batches whose offsets and leader epochs are the ones that this log had.
class RangeRepair {
 public:
  // All must outlive it.
  RangeRepair(PartitionDirectory* directory, const TopicSettings* settings, SegmentList* segments, LogSyncer* syncer)
      : directory_(*directory), settings_(*settings), segments_(*segments), syncer_(*syncer) {}

  // See PartitionLog::RepairableRange and Repair.
  std::optional<OffsetRange> Next(int64_t compacted_offset) const;
  absl::Status Write(const OffsetRange& range, std::string_view fetched);

 private:
  // Consecutive batches for one segment.
  struct Patch {
    std::vector<BatchHeader> batches;
    std::string_view bytes;
    int64_t from() const { return batches.front().base_offset; }
    int64_t to() const { return batches.back().next_offset(); }
  };

  // The first batches of `fetched` that belong in `range`, up to the end of segment `i`.
  absl::StatusOr<Patch> Admit(size_t i, const OffsetRange& range, std::string_view fetched) const;
  // The intact batches of segment `i` that precede `offset`.
  absl::StatusOr<IntactPrefix> FindPlace(size_t i, const SegmentIndex& index, int64_t offset);
  absl::Status Overwrite(size_t i, SegmentIndex index, const IntactPrefix& place, const Patch& patch);
  // It follows segment `i`, or takes its place if that is the empty file that stands for a lost first one.
  absl::Status AddSegment(size_t i, const Patch& patch);
  // Adds the batches to the description of a segment in which they begin at `place`.
  void Describe(const Patch& patch, const IntactPrefix& place, Segment* segment, SegmentIndex* index) const;
  absl::Status WriteIndex(const Segment& segment, const SegmentIndex& index);

  PartitionDirectory& directory_;
  const TopicSettings& settings_;
  SegmentList& segments_;
  LogSyncer& syncer_;
};

}  // namespace synod::broker::log
