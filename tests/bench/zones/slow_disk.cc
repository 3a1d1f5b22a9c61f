// slow_disk FILE PROGRAM [ARGUMENT...]: becomes PROGRAM, in which each sync first waits for the microseconds that FILE
// holds at that moment. Syncs overlap, as on a network volume. Unlike slow_sync.cc, it also slows Go programs, which
// bypass the C library. It needs Linux 5.19.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <thread>

namespace {

[[noreturn]] void Fail(const char* what) {
  std::perror(what);
  std::_Exit(1);
}

// From now on each sync of this process and its children stops, and is announced on the descriptor that is returned.
int InterceptSyncs() {
  std::array<sock_filter, 5> filter = {{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET, SECCOMP_RET_USER_NOTIF),
  }};
  const sock_fprog program{filter.size(), filter.data()};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  // The second flag keeps a signal from restarting the wait.
  const auto flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  const int syncs = static_cast<int>(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program));
  if (syncs < 0) Fail("slow_disk: seccomp, which needs Linux 5.19");
  return syncs;
}

void ReleaseLater(int syncs, __u64 id, const char* file, std::chrono::steady_clock::time_point began) {
  int microseconds = 0;
  std::ifstream(file) >> microseconds;
  std::this_thread::sleep_until(began + std::chrono::microseconds(microseconds));
  seccomp_notif_resp response{id, 0, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(syncs, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

// Until the process of the descriptor `program` ends.
void DelaySyncs(int syncs, int program, const char* file) {
  prctl(PR_SET_TIMERSLACK, 1);
  std::array<pollfd, 2> inputs = {{{syncs, POLLIN, 0}, {program, POLLIN, 0}}};
  while (poll(inputs.data(), inputs.size(), -1) > 0 && inputs[1].revents == 0) {
    seccomp_notif call{};
    if (ioctl(syncs, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) continue;
    std::thread(ReleaseLater, syncs, call.id, file, std::chrono::steady_clock::now()).detach();
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: slow_disk FILE PROGRAM [ARGUMENT...]\n", stderr);
    return 2;
  }
  const int syncs = InterceptSyncs();
  const int program = static_cast<int>(syscall(SYS_pidfd_open, getpid(), 0));
  if (program < 0) Fail("slow_disk: pidfd_open");
  const pid_t child = fork();
  if (child < 0) Fail("slow_disk: fork");
  if (child > 0) {
    execvp(argv[2], argv + 2);
    Fail(argv[2]);
  }
  DelaySyncs(syncs, program, argv[1]);
  std::_Exit(0);
}
