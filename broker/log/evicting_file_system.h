// The file system as the logs use it on the loop: a call that finds no free descriptor is repeated once after the cache
// of open files has been emptied.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/shortage.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Loop thread only.
class EvictingFileSystem final : public storage::FileSystem {
 public:
  // `base` must outlive this object. `evict` closes cached files.
  EvictingFileSystem(storage::FileSystem* base, std::function<void()> evict) : base_(base), evict_(std::move(evict)) {}

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override {
    absl::StatusOr<std::unique_ptr<storage::File>> file = base_->Open(path, mode);
    if (EvictedFor(file.status())) return base_->Open(path, mode);
    return file;
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    absl::StatusOr<std::vector<std::string>> names = base_->List(directory);
    if (EvictedFor(names.status())) return base_->List(directory);
    return names;
  }
  absl::Status SyncDirectory(const std::string& path) override {
    const absl::Status status = base_->SyncDirectory(path);
    return AsDirectorySyncResult(EvictedFor(status) ? base_->SyncDirectory(path) : status);
  }

  absl::Status Rename(const std::string& from, const std::string& to) override { return base_->Rename(from, to); }
  absl::Status Remove(const std::string& path) override { return base_->Remove(path); }
  bool Exists(const std::string& path) override { return base_->Exists(path); }
  bool IsDirectory(const std::string& path) override { return base_->IsDirectory(path); }
  absl::Status CreateDirectories(const std::string& path) override { return base_->CreateDirectories(path); }
  absl::Status CreateDirectory(const std::string& path) override { return base_->CreateDirectory(path); }
  absl::Status RemoveDirectory(const std::string& path) override { return base_->RemoveDirectory(path); }
  absl::StatusOr<uint64_t> FreeSpace(const std::string& path) override { return base_->FreeSpace(path); }
  absl::StatusOr<uint64_t> Capacity(const std::string& path) override { return base_->Capacity(path); }
  absl::StatusOr<int64_t> ModifiedMillis(const std::string& path) override { return base_->ModifiedMillis(path); }
  uint64_t MaxOpenFiles() override { return base_->MaxOpenFiles(); }
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override {
    return base_->Lock(path);
  }

 private:
  bool EvictedFor(const absl::Status& status) {
    if (!storage::IsOutOfDescriptors(status)) return false;
    evict_();
    return true;
  }

  storage::FileSystem* const base_;
  const std::function<void()> evict_;
};

}  // namespace synod::broker::log
