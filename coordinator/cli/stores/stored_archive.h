// Keeps the ensemble's archive in a store, whose objects cannot grow: each file is stored as parts
// (docs/internals/formats/archive.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "coordinator/cli/stores/object_store.h"
#include "coordinator/runtime/files/file.h"

namespace synod::stores {

// One thread.
class ArchiveUploader {
 public:
  // `directory` is a new archive. `id` is random. The pointers outlive the object.
  ArchiveUploader(storage::FileSystem* fs, std::string directory, ObjectStore* store, uint32_t id)
      : fs_(fs), directory_(std::move(directory)), store_(store), id_(id) {}

  // Stores what the directory has gained, and deletes the files that will not grow. Call it between two appends, and
  // again after an error. Returns whether a backup was among them.
  absl::StatusOr<bool> Upload(int64_t now_ms);

 private:
  storage::FileSystem* const fs_;
  const std::string directory_;
  ObjectStore* const store_;
  const uint32_t id_;
  std::map<std::string, uint64_t> uploaded_;  // bytes, by path
};

// FailedPrecondition: the store holds the archive of an ensemble with another lineage.
absl::Status ClaimStoredArchive(ObjectStore* store, const std::string& lineage);

// Deletes what no restore to `oldest_ms` or later needs.
absl::Status PruneStoredArchive(ObjectStore* store, int64_t oldest_ms);

// Writes the store's archive into a new or empty directory. It leaves out a backup whose upload did not end. DataLoss:
// a part is missing; the other files are there all the same.
absl::Status DownloadArchive(ObjectStore* store, storage::FileSystem* fs, const std::string& directory);

}  // namespace synod::stores
