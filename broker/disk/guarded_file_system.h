// The file system of one log directory, arranged so that a disk that hangs does not hang the loop (B23).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/log/volume.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::disk {

class DiskQueue;

// The loop's calls run on another thread, and the loop waits at most the timeout. Its writes are only queued: they
// survive the process after a Sync or a Flush. Reads, sizes and syncs include them, on any thread and through any
// descriptor. Exists, IsDirectory, FreeSpace, Capacity, Size and ReadFromMemory run on the calling thread.
// Any thread, except for the methods of StallGuard.
class GuardedFileSystem final : public storage::FileSystem, public log::StallGuard {
 public:
  static constexpr uint64_t kMaxQueuedBytes = 128 << 20;

  // `base` must outlive this object.
  explicit GuardedFileSystem(storage::FileSystem* base, uint64_t max_queued_bytes = kMaxQueuedBytes);
  // Waits for queued writes, and for an abandoned call, which still uses `base`. Files may be closed later.
  ~GuardedFileSystem() override;
  GuardedFileSystem(const GuardedFileSystem&) = delete;

  // Makes the calling thread the loop. Until then every call goes directly to `base`. Once.
  void BindLoopThread();
  // Lets the loop itself open an existing file whose whole path the kernel has cached, if `directory` is on ext4 or
  // XFS. Before other threads open files.
  void OpenCachedFilesOnLoop(const std::string& directory);
  void CheckInvariants() const;

  void SetTimeout(absl::Duration timeout) override;
  bool Flush() override;
  bool busy() const override;
  absl::Status status() const override;
  void Reset() override;
  void SetWriteBehind(bool allowed) override;
  void SetRemovalsUrgent(bool urgent) override { removals_urgent_ = urgent; }

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status CreateDirectories(const std::string& path) override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status RemoveDirectory(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<int64_t> ModifiedMillis(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override;

  bool Exists(const std::string& path) override { return base_->Exists(path); }
  bool IsDirectory(const std::string& path) override { return base_->IsDirectory(path); }
  absl::StatusOr<uint64_t> FreeSpace(const std::string& path) override { return base_->FreeSpace(path); }
  absl::StatusOr<uint64_t> Capacity(const std::string& path) override { return base_->Capacity(path); }
  uint64_t MaxOpenFiles() override { return base_->MaxOpenFiles(); }

 private:
  storage::FileSystem* const base_;
  const std::shared_ptr<DiskQueue> queue_;  // shared with the open files
  bool opens_cached_ = false;
  std::atomic<bool> removals_urgent_ = false;
};

}  // namespace synod::broker::disk
