#include "coordinator/runtime/process/signals.h"

#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "coordinator/base/log_reopen.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::process {
namespace {

// Below the 10 s after which init systems and scripts/cluster.sh kill.
constexpr std::chrono::seconds kLeaveWithin{8};

// The next of `signals`, or 0 after `wait`. A process that was stopped and continued sees EINTR: it waits on.
int NextSignal(const sigset_t& signals, std::chrono::nanoseconds wait) {
  const auto deadline = std::chrono::steady_clock::now() + wait;
  while (true) {
    const std::chrono::nanoseconds left = deadline - std::chrono::steady_clock::now();
    if (left.count() <= 0) return 0;
    const timespec limit{left.count() / 1'000'000'000, left.count() % 1'000'000'000};
    if (int which = sigtimedwait(&signals, nullptr, &limit); which > 0) return which;
  }
}

}  // namespace

void HandleSignals(std::function<void()> leave, std::function<void()> reload) {
  signal(SIGPIPE, SIG_IGN);
  sigset_t stops;
  sigemptyset(&stops);
  sigaddset(&stops, SIGTERM);
  sigaddset(&stops, SIGINT);
  sigset_t handled = stops;
  sigaddset(&handled, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  // A thread and not the loop: the second signal must work when the loop hangs. It does not use the log, which may be
  // gone at the end.
  std::thread([stops, handled, leave = std::move(leave), reload = std::move(reload)] {
    int which = 0;
    while (which != SIGTERM && which != SIGINT) {
      if (sigwait(&handled, &which) != 0 || which != SIGHUP) continue;
      ReopenLogFile();
      if (reload) reload();
    }
    leave();
    const bool asked_again = NextSignal(stops, kLeaveWithin) > 0;
    PrintFatalError(asked_again ? "received a second signal; exiting immediately"
                                : "graceful shutdown did not finish within " + std::to_string(kLeaveWithin.count()) +
                                      " s; exiting immediately");
    _exit(1);
  }).detach();
}

}  // namespace synod::process
