// The batches that take the place of records which no replica has, once an operator has accepted their loss (B45).
//
// The log's table of transactions knows how each one ended, even if its marker is lost. A copy of the log has only the
// batches, so the filler repeats those markers. It ends with a batch without records, so that readers pass the gap.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/epoch_table.h"
#include "broker/log/log_state.h"
#include "broker/log/partition_log.h"
#include "broker/log/transaction_table.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// `batch` with the offset, and the leader epoch that the log has there.
std::string StampedAt(std::string batch, int64_t offset, const EpochTable& epochs);

// For batches that a repair makes up in `segment`: no later than its own, so that retention is not held up.
inline int64_t FillerTimestamp(const Segment& segment) {
  return segment.largest_timestamp >= 0 ? std::min(segment.largest_timestamp, segment.created_ms) : segment.created_ms;
}

struct GapFiller {
  // The batches of a segment file from `position` on that begin below `end_offset`.
  struct Extent {
    std::string path;
    uint64_t position = 0, file_bytes = 0;
    int64_t end_offset = 0;
  };

  storage::FileSystem* file_system = nullptr;
  OffsetRange gap;
  int64_t timestamp = 0;
  EpochTable epochs;
  TransactionTable transactions;
  // The undamaged parts of the log, from before the first transaction that may be open at the gap.
  std::vector<Extent> extents = {};

  // Any thread. DataLoss: an extent is corrupt, or its file was replaced meanwhile.
  absl::StatusOr<std::string> Build() const;
};

}  // namespace synod::broker::log
