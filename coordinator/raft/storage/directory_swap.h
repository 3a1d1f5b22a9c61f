// Replaces the contents of a server's data directories, so that a crash leaves the old or the new ones whole (K3).
//
// The new contents are built in `synod.new`, in dataDir and in dataLogDir. Renaming dataDir/synod.new to
// dataDir/synod.swap commits the swap; whoever locks the directories next completes it.
// Layout: docs/internals/formats/data_directory.md.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// dataDir and dataLogDir of zoo.cfg, which may be equal.
struct DataPaths {
  std::string data_dir;
  std::string data_log_dir;
};

// Keeps other processes out of the directories while it lives.
struct DirectoryLocks {
  std::vector<std::unique_ptr<FileLock>> held;
};

// Creates and locks the directories, and completes a committed swap. FailedPrecondition: another process has them.
absl::StatusOr<DirectoryLocks> LockDirectories(FileSystem* fs, const DataPaths& paths);

// Both REQUIRE the locks of `paths`.
//
// Returns the empty directories in which to build the new contents. Deletes those of an earlier, uncommitted attempt.
absl::StatusOr<DataPaths> BeginSwap(FileSystem* fs, const DataPaths& paths);
// The new contents must be durable and closed. The old ones are renamed to `synod.superseded-N`, and their hard state
// is marked if the new ensemble succeeds theirs (K4). Returns the paths of the old contents.
absl::StatusOr<std::vector<std::string>> CommitSwap(FileSystem* fs, const DataPaths& paths);

}  // namespace synod::storage
