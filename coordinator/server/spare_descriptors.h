// Keeps the log writable when the process is out of file descriptors (D14).
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "coordinator/runtime/files/posix_file.h"

namespace synod::server {

// The log cannot wait for a descriptor: failing to open a segment or to sync its directory ends the server (D12). So
// this file system holds a few unused descriptors and closes one when a call finds none. They are replaced at a later
// call, if there is room by then. Any thread.
class SpareDescriptorFileSystem final : public storage::PosixFileSystem {
 public:
  static constexpr size_t kSpares = 8;

  SpareDescriptorFileSystem() { Refill(); }
  ~SpareDescriptorFileSystem() override;

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override;
  absl::Status SyncDirectory(const std::string& path) override;

 private:
  void Refill();
  // If `status` is a lack of descriptors and there is a spare one, closes that and returns true.
  bool ReleaseFor(const absl::Status& status);

  std::mutex mutex_;
  std::vector<int> spares_;  // guarded by mutex_
};

}  // namespace synod::server
