// The files that hold the blocks of a partition's aborted index. They never change, and recovery can rebuild them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/aborted_index.h"
#include "broker/log/log_state.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Call before a checkpoint of `state`. Writes the files that `directory` lacks and adds their paths to `unsynced`; if
// that is null, syncs them. A shortage leaves them to the next checkpoint. Returns the paths of the files that can be
// removed once the checkpoint is in place.
absl::StatusOr<std::vector<std::string>> StoreAbortedBlocks(storage::FileSystem* file_system,
                                                            const std::string& directory, const LogState& state,
                                                            std::vector<std::string>* unsynced);

// Loads the blocks of a decoded `index`, and removes every other block file among `names`, the directory's entries.
// False: a block is missing or corrupt.
absl::StatusOr<bool> LoadAbortedBlocks(storage::FileSystem* file_system, const std::string& directory,
                                       const std::vector<std::string>& names, AbortedIndex* index);

}  // namespace synod::broker::log
