#include "coordinator/runtime/process/teardown.h"

#include <linux/close_range.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::process {
namespace {

constexpr uint64_t kTeardownFromBytes = 256 << 20;
constexpr size_t kTeardownStackBytes = 64 << 10;

// Runs with the thread-local storage of the thread that started it, which may be gone by now. So it makes plain system
// calls only, and does not return.
[[noreturn]] __attribute__((no_sanitize("address", "thread", "undefined"))) int AwaitServerExit(void* server_id) {
  const pid_t server = *static_cast<const pid_t*>(server_id);
  // Leaves the server's descriptor table for an empty one, so that no socket is ever held open from here.
  if (syscall(SYS_close_range, 0U, ~0U, CLOSE_RANGE_UNSHARE) == 0) {
    syscall(SYS_prctl, PR_SET_NAME, "synod-teardown", 0, 0, 0);
    pollfd exited{.fd = static_cast<int>(syscall(SYS_pidfd_open, server, 0)), .events = POLLIN, .revents = 0};
    if (exited.fd >= 0 && syscall(SYS_getppid) == server) syscall(SYS_ppoll, &exited, 1, nullptr, nullptr, 0);
  }
  for (;;) syscall(SYS_exit, 0);
}

absl::Status TeardownRefused(const char* call, int error) {
  return absl::UnavailableError(absl::StrCat(call, ": ", std::generic_category().message(error)));
}

}  // namespace

absl::StatusOr<pid_t> StartTeardownProcess() {
#ifdef __SANITIZE_THREAD__
  return absl::UnavailableError("the thread sanitizer takes every clone for a fork");
#endif
  // Tried here first: a call that fails in the new process would overwrite this thread's errno.
  if (syscall(SYS_close_range, ~0U, ~0U, 0) != 0) return TeardownRefused("close_range", errno);
  const auto own = static_cast<int>(syscall(SYS_pidfd_open, getpid(), 0));
  if (own < 0) return TeardownRefused("pidfd_open", errno);
  close(own);
  void* stack = mmap(nullptr, kTeardownStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (stack == MAP_FAILED) return TeardownRefused("mmap", errno);
  *static_cast<pid_t*>(stack) = getpid();  // the argument, at the end that the stack never reaches

  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t id =
      clone(AwaitServerExit, static_cast<char*>(stack) + kTeardownStackBytes, CLONE_VM | CLONE_FILES, stack);
  const int error = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (id >= 0) return id;
  munmap(stack, kTeardownStackBytes);
  return TeardownRefused("clone", error);
}

void StartTeardownProcessIfLarge() {
  static std::atomic<bool> tried = false;
  if (tried || ReadProcessTimes().resident_bytes < kTeardownFromBytes || tried.exchange(true)) return;
  if (const absl::StatusOr<pid_t> id = StartTeardownProcess(); id.ok()) {
    SLOG_INFO("started process {} (synod-teardown), which shares this server's memory and frees it after an exit", *id);
  } else {
    SLOG_INFO("cannot start the teardown process, so peers will notice a crash of this server a little later: {}",
              std::string(id.status().message()));
  }
}

}  // namespace synod::process
