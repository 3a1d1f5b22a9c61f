#include "tests/chaos/campaign/small_disk.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::testing {

absl::StatusOr<std::unique_ptr<SmallDisk>> SmallDisk::Mount(std::string directory, uint64_t bytes) {
  const char* own_mounts = std::getenv("SYNOD_OWN_MOUNTS");
  if (own_mounts == nullptr || std::string_view(own_mounts) != "yes") {
    return absl::PermissionDeniedError("this process has no mounts of its own");
  }
  std::filesystem::create_directories(directory);
  if (mount("tmpfs", directory.c_str(), "tmpfs", 0, absl::StrCat("size=", bytes).c_str()) != 0) {
    return absl::ErrnoToStatus(errno, absl::StrCat("mounting ", directory));
  }
  return std::unique_ptr<SmallDisk>(new SmallDisk(std::move(directory)));
}

SmallDisk::~SmallDisk() { umount2(directory_.c_str(), MNT_DETACH); }

void SmallDisk::Fill() {
  const int file = open(ballast().c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  SYNOD_CHECK(file >= 0) << ballast();
  // A server may write and delete meanwhile: until nothing is left.
  off_t size = 0;
  for (struct statvfs disk{}; fstatvfs(file, &disk) == 0 && disk.f_bavail > 0;) {
    // In pieces: an allocation of all free space is undone whenever a server takes one block during it.
    const auto free = std::min(static_cast<off_t>(disk.f_bavail * disk.f_frsize), off_t{64} << 10);
    if (posix_fallocate(file, size, free) == 0) size += free;
  }
  close(file);
}

void SmallDisk::Clear() { unlink(ballast().c_str()); }

absl::Status SmallDisk::Keep() {
  Clear();
  std::error_code failed;
  std::filesystem::copy(directory_, directory_ + "-kept", std::filesystem::copy_options::recursive, failed);
  return failed ? absl::InternalError(absl::StrCat("copying ", directory_, ": ", failed.message())) : absl::OkStatus();
}

}  // namespace synod::testing
