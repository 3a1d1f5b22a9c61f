// For LD_PRELOAD: delays each sync, as a network volume does. The first byte of the file SLOW_SYNC_FILE is the delay in
// milliseconds, and may change at any time. Syncs still overlap, so this does not model a limit on their rate.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

namespace {

const volatile unsigned char* MapSyncDelay() {
  const char* const path = std::getenv("SLOW_SYNC_FILE");
  const int file = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  void* const mapped = mmap(nullptr, 1, PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) std::abort();
  close(file);
  return static_cast<unsigned char*>(mapped);
}

int DelayedSync(int call, int descriptor) {
  static const volatile unsigned char* delay = MapSyncDelay();
  if (const unsigned milliseconds = *delay; milliseconds > 0) usleep(milliseconds * 1000);
  return static_cast<int>(syscall(call, descriptor));
}

}  // namespace

// NOLINTBEGIN(readability-*): the C library chose the names
extern "C" int fsync(int descriptor) { return DelayedSync(SYS_fsync, descriptor); }
extern "C" int fdatasync(int descriptor) { return DelayedSync(SYS_fdatasync, descriptor); }
// NOLINTEND(readability-*)
