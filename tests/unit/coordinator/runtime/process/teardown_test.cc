#include "coordinator/runtime/process/teardown.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <fstream>
#include <string>
#include <thread>

namespace synod::process {
namespace {

#ifdef __SANITIZE_THREAD__
TEST(Teardown, IsRefusedUnderTheThreadSanitizer) { EXPECT_TRUE(absl::IsUnavailable(StartTeardownProcess().status())); }
#else
std::string FirstWordOf(pid_t id, const char* file) {
  std::string word;
  std::ifstream("/proc/" + std::to_string(id) + "/" + file) >> word;
  return word;
}

TEST(Teardown, HoldsTheMemoryButNoDescriptorOfAKilledServerAndThenEnds) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const pid_t server = fork();
  if (server == 0) {
    const pid_t id = StartTeardownProcess().value_or(0);
    if (write(ends[1], &id, sizeof id) != sizeof id || id == 0) _exit(1);
    for (;;) pause();
  }
  close(ends[1]);
  pid_t teardown = 0;
  ASSERT_EQ(read(ends[0], &teardown, sizeof teardown), static_cast<ssize_t>(sizeof teardown));
  ASSERT_GT(teardown, 0);
  pollfd ended{.fd = static_cast<int>(syscall(SYS_pidfd_open, teardown, 0)), .events = POLLIN, .revents = 0};
  while (FirstWordOf(teardown, "comm") != "synod-teardown" && poll(&ended, 1, 0) == 0) std::this_thread::yield();
  kill(teardown, SIGTERM);  // as a service manager does to all processes of a service
  kill(teardown, SIGSTOP);  // so that it can be examined after the server's exit
  kill(server, SIGKILL);
  EXPECT_EQ(waitpid(server, nullptr, 0), server);
  pollfd closed{.fd = ends[0], .events = POLLIN, .revents = 0};
  EXPECT_EQ(poll(&closed, 1, 10000), 1);
  EXPECT_NE(closed.revents & POLLHUP, 0);
  EXPECT_GT(FirstWordOf(teardown, "statm"), "0");  // its size in pages
  kill(teardown, SIGCONT);
  EXPECT_EQ(poll(&ended, 1, 10000), 1);
  close(ended.fd);
  close(ends[0]);
}
#endif

}  // namespace
}  // namespace synod::process
