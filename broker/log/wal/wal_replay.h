// Moves what a write-ahead log holds into the segments, before any log of its directory is opened (B29).
#pragma once

#include <array>
#include <string>

#include "absl/status/status.h"
#include "broker/log/volume.h"
#include "broker/log/wal/wal_format.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

inline constexpr char kQuarantineFolder[] = "/quarantine";

// Where the segment of an entry can be. The replica of a deleted topic moves from the first path to the second without
// a release (B30), so look in this order.
std::array<std::string, 2> SegmentPathsOf(const std::string& log_dir, const WalEntry& entry);

// Afterwards the segments are synced, and the write-ahead log is deleted; a corrupt one is logged and renamed. It never
// creates a file or replaces an intact batch. After an error or a crash it can be repeated. Any thread.
absl::Status ReplayWriteAheadLog(storage::FileSystem* files, const std::string& log_dir,
                                 ParallelFor parallel_for = ForEachInTurn);

// Deletes its files durably, the oldest first. REQUIRES: the segments that it refers to are synced.
absl::Status DeleteWriteAheadLog(storage::FileSystem* files, const std::string& log_dir);

}  // namespace synod::broker::log
