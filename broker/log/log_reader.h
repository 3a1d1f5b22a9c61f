// Reads the batches of one partition by offset, and records the corruption that it finds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/intact_batches.h"
#include "broker/log/log_syncer.h"
#include "broker/log/loop_reads.h"
#include "broker/log/partition_directory.h"
#include "broker/log/segment_list.h"
#include "broker/model/file_records.h"

namespace synod::broker::log {

// Loop thread only. Invariant: a read returns only whole batches that passed the checks of SegmentList.
class LogReader {
 public:
  // All must outlive it. `missing` records what a read did not find in the page cache.
  LogReader(const PartitionDirectory* directory, SegmentList* segments, LogSyncer* syncer, MissingBytes* missing)
      : directory_(*directory), segments_(*segments), syncer_(*syncer), missing_(*missing) {}

  // See PartitionLog.
  absl::StatusOr<size_t> Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                              std::string* out);
  std::shared_ptr<const FileRecords> ReadInPlace(int64_t offset, int64_t limit_offset, size_t max_bytes,
                                                 bool at_least_one);
  size_t ReadableBytes(int64_t offset, int64_t limit_offset) const;
  int64_t SkipUnreadable(int64_t offset) const;
  int64_t last_read_end() const { return last_read_end_; }

 private:
  // Where a read starts: the batch at `position` of the segment begins at `offset`, or after a gap that begins there.
  struct Place {
    size_t segment = 0;
    uint64_t position = 0;
    int64_t offset = 0;
  };
  // Consecutive valid batches.
  struct Run {
    size_t bytes = 0;
    int64_t next_offset = 0;
    bool ends_segment = false;
    bool damaged = false;  // the data after them is corrupt
    // Where the gap before the last batch begins, with a position within the run.
    std::optional<BatchBoundary> last_gap;
  };

  // The batch that holds `offset`, or the next one; the end of the segment if there is none. It reads only headers, and
  // stops at a corrupt one.
  absl::StatusOr<Place> FindPlace(size_t i, int64_t offset, MissingBytes* missing);
  // The same with checksums. It records and skips the corruption on the way; DataLoss if that includes `offset`.
  absl::StatusOr<Place> FindPlacePastDamage(size_t i, int64_t offset);
  uint64_t EstimatePosition(size_t i, int64_t offset) const;
  // The valid batches at the start of `bytes`, which were read at `place`, that end before `limit_offset`.
  Run Validate(const Place& place, std::string_view bytes, int64_t limit_offset) const;
  // A base offset that is too high looks like a gap. Removes the last batch of `run` if the next one overlaps it.
  absl::Status DropFalseGap(const Place& place, const std::shared_ptr<storage::File>& file, Run* run);
  // As Validate, for batches without gaps. Of those that need no checksum it reads only the headers. nullopt: use Read.
  std::optional<Run> ValidateInPlace(const Place& place, storage::File* file, int64_t limit_offset, size_t max_bytes,
                                     bool at_least_one) const;
  // After an error `out` holds what was read before it.
  absl::Status ReadSegments(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                            std::string* out);
  absl::StatusOr<Run> ReadSegment(const Place& place, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                  std::string* out);
  // Stores what is not known yet of this corruption in segment `i`, and returns DataLoss.
  absl::Status RecordDamage(size_t i, const Damage& found);
  absl::Status DamageStatus(const Damage& damage) const;

  const PartitionDirectory& directory_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  MissingBytes& missing_;
  int64_t last_read_end_ = 0;
  std::optional<bool> can_send_pages_;  // as its file system answered
};

}  // namespace synod::broker::log
