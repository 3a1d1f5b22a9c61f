// Moves what a write-ahead log holds into the segments, before any log of its directory is opened (B29).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "broker/log/volume.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Afterwards the segments are synced, and the write-ahead log is deleted; a corrupt one is logged and renamed. It never
// creates a file or replaces an intact batch. After an error or a crash it can be repeated. Any thread.
absl::Status ReplayWriteAheadLog(storage::FileSystem* files, const std::string& log_dir,
                                 ParallelFor parallel_for = ForEachInTurn);

// Deletes its files durably, the oldest first. REQUIRES: the segments that it refers to are synced.
absl::Status DeleteWriteAheadLog(storage::FileSystem* files, const std::string& log_dir);

}  // namespace synod::broker::log
