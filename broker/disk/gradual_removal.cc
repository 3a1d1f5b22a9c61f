#include "broker/disk/gradual_removal.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <chrono>
#include <csignal>
#include <memory>
#include <thread>

#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::disk {
namespace {

// The kernel grants a write lease only to the sole user of a file. If the lease is broken, the signal is one that is
// ignored by default.
bool IsLastReference(int descriptor) {
  struct stat facts {};
  return fstat(descriptor, &facts) == 0 && facts.st_nlink == 0 && fcntl(descriptor, F_SETSIG, SIGURG) == 0 &&
         fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 && fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

absl::Status RemoveGradually(storage::FileSystem* files, const std::string& path, const std::atomic<bool>& urgent) {
  const absl::StatusOr<std::unique_ptr<storage::File>> file = files->Open(path, storage::OpenMode::kWrite);
  SYNOD_RETURN_IF_ERROR(files->Remove(path));
  uint64_t size = file.ok() ? (*file)->Size().value_or(0) : 0;
  if (size <= kFreedAtOnce || !IsLastReference(storage::DescriptorOf(**file))) return absl::OkStatus();
  while (size > kFreedAtOnce) {
    const uint64_t step = urgent ? kUrgentlyFreedAtOnce : kFreedAtOnce;
    size = (size - 1) / step * step;
    const auto began = std::chrono::steady_clock::now();
    if (!(*file)->Truncate(size).ok()) break;  // closing it frees the rest
    std::this_thread::sleep_for((std::chrono::steady_clock::now() - began) * (urgent ? 1 : 4));
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::disk
