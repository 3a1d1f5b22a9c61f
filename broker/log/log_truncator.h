// Removes data from either end of one partition's log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/log_state.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/producer_table.h"
#include "broker/log/segment_list.h"
#include "broker/log/start_mark.h"

namespace synod::broker::log {

// Loop thread only. Invariant: the checkpoint is rewritten before data that recovery needs is removed, so a crash at
// any step leaves a valid log.
class LogTruncator {
 public:
  // All must outlive it.
  LogTruncator(const PartitionDirectory* directory, SegmentList* segments, LogSyncer* syncer, StartMarkFile* mark)
      : directory_(*directory), segments_(*segments), syncer_(*syncer), mark_(*mark) {}

  // See PartitionLog's TruncateTo, TruncateInDoubt, StartAnewAt, RaiseStart and LowerStart.
  absl::Status TruncateTo(int64_t offset, bool in_doubt);
  absl::Status ResetTo(int64_t offset);
  absl::Status RaiseStart(int64_t offset);
  absl::Status LowerStart(int64_t offset);
  // Moves the start past the first `count` segments and deletes them. During a shortage some may remain for later.
  absl::Status DeleteOldest(size_t count);
  // After recovery and truncation: scans the log for the producers whose latest batches were removed.
  absl::Status RestoreProducers();
  // What TruncateTo would leave. REQUIRES: `offset` is below the end of the log, and not below its start.
  absl::StatusOr<LogState> StateTruncatedTo(int64_t offset);

 private:
  // The part of a truncation that a shortage may stop: it changes no segment. Returns the state to apply, if any.
  absl::StatusOr<std::optional<LogState>> Prepare(int64_t offset, bool repairs_damage);
  absl::Status Apply(LogState next);
  // Records that were to stay are corrupt, and the replica must leave the ISR before they are removed (B28). Stores the
  // damage, and returns a read error, after which callers keep the log open.
  absl::Status RefuseForDamage(const Segment& segment, const Damage& damage);
  // The producers of about the last `within` bytes of the log.
  absl::StatusOr<ProducerTable> ScanProducers(uint64_t within);
  // The log now starts at `offset`, so the mark must excuse the absence of exactly the earlier segments.
  absl::Status MarkStart(int64_t offset);
  absl::Status DeleteFirst(size_t count);
  absl::Status CheckpointWithoutFirst(size_t count);

  const PartitionDirectory& directory_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  StartMarkFile& mark_;
};

}  // namespace synod::broker::log
