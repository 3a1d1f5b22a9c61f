#include "coordinator/server/spare_descriptors.h"

#include <sys/eventfd.h>
#include <unistd.h>

namespace synod::server {

SpareDescriptorFileSystem::~SpareDescriptorFileSystem() {
  for (const int spare : spares_) close(spare);
}

// Both calls loop, because another thread may take the descriptor that was just freed.
absl::StatusOr<std::unique_ptr<storage::File>> SpareDescriptorFileSystem::Open(const std::string& path,
                                                                               storage::OpenMode mode) {
  absl::StatusOr<std::unique_ptr<storage::File>> file = PosixFileSystem::Open(path, mode);
  while (ReleaseFor(file.status())) file = PosixFileSystem::Open(path, mode);
  Refill();
  return file;
}

absl::Status SpareDescriptorFileSystem::SyncDirectory(const std::string& path) {
  absl::Status status = PosixFileSystem::SyncDirectory(path);
  while (ReleaseFor(status)) status = PosixFileSystem::SyncDirectory(path);
  Refill();
  return status;
}

void SpareDescriptorFileSystem::Refill() {
  const std::lock_guard lock(mutex_);
  while (spares_.size() < kSpares) {
    // Unlike a duplicate, it also holds an entry of the system's file table (ENFILE).
    const int spare = eventfd(0, EFD_CLOEXEC);
    if (spare < 0) return;
    spares_.push_back(spare);
  }
}

bool SpareDescriptorFileSystem::ReleaseFor(const absl::Status& status) {
  if (!storage::IsOutOfDescriptors(status)) return false;
  const std::lock_guard lock(mutex_);
  if (spares_.empty()) return false;
  close(spares_.back());
  spares_.pop_back();
  return true;
}

}  // namespace synod::server
