// Restores a partition's transaction state from its segments, where memory and the checkpoint do not suffice (T10).
// All functions wait for the disk. Those that change the state add the corruption that they find to its damage.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/log_state.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// The segments and the end offset of `state` have been truncated; this truncates its transactions. It reads only if a
// replicated marker was removed, which takes corruption or an unclean election.
absl::Status CutTransactions(storage::FileSystem* file_system, const std::string& directory, LogState* state);

// Whether truncating `state` to `truncated` may remove the abort marker of a transaction that began below `offset`. The
// aborted index cannot tell, because a replica that copied a compacted log never saw the aborted batches.
absl::StatusOr<bool> MayUndoAbortFromBelow(storage::FileSystem* file_system, const std::string& directory,
                                           const LogState& state, const LogState& truncated, int64_t offset);

// Reads the whole log.
absl::Status RebuildAbortedIndex(storage::FileSystem* file_system, const std::string& directory, LogState* state);

}  // namespace synod::broker::log
