// The real file system: pwritev, pread, fdatasync, fallocate, flock. Interrupted calls are repeated, short writes
// continued.
#pragma once

#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Stateless; any thread.
class PosixFileSystem : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  bool Exists(const std::string& path) override;
  bool IsDirectory(const std::string& path) override;
  absl::Status CreateDirectories(const std::string& path) override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status RemoveDirectory(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<uint64_t> FreeSpace(const std::string& path) override;
  absl::StatusOr<uint64_t> Capacity(const std::string& path) override;
  absl::StatusOr<int64_t> ModifiedMillis(const std::string& path) override;
  uint64_t MaxOpenFiles() override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
};

}  // namespace synod::storage
