// Restores a partition's transaction state from its segments, where memory and the checkpoint do not suffice (T10).
// Both functions wait for the disk, and add the corruption that they find to the state's damage.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "broker/log/log_state.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// The segments and the end offset of `state` have been truncated; this truncates its transactions. It reads only if a
// replicated marker was removed, which takes corruption or an unclean election.
absl::Status CutTransactions(storage::FileSystem* file_system, const std::string& directory, LogState* state);

// Reads the whole log.
absl::Status RebuildAbortedIndex(storage::FileSystem* file_system, const std::string& directory, LogState* state);

}  // namespace synod::broker::log
