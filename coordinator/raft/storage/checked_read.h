// Reading files at startup without mistaking an error of the environment for damage (D14).
//
// storage/files reports every EIO as DataLoss and ReadWhole fills a short read with zeros. Recovery acts on DataLoss
// and on zeros by discarding data, so it reads through these functions instead.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Turns DataLoss into Unavailable. For operations whose failure says nothing about the stored bytes: open, list, stat,
// write, sync.
absl::Status NotDamage(absl::Status status);

// FileSystem::Open and List, which never return DataLoss.
absl::StatusOr<std::unique_ptr<File>> OpenChecked(FileSystem* fs, const std::string& path, OpenMode mode);
absl::StatusOr<std::vector<std::string>> ListChecked(FileSystem* fs, const std::string& directory);

// The whole file; an unreadable sector reads as zeros. Unavailable if a read ends before the size of the file. `path`
// is for the error message.
absl::Status ReadChecked(File* file, const std::string& path, std::string* out);
// The same for a file that is not open yet. NotFound if it does not exist.
absl::StatusOr<std::string> ReadChecked(FileSystem* fs, const std::string& path);

// The first error of the environment met while reading everything below `directory`. A missing directory and unreadable
// sectors are not such errors.
absl::Status CheckReadable(FileSystem* fs, const std::string& directory);

}  // namespace synod::storage
