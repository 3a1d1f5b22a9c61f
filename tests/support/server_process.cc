#include "tests/support/server_process.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/check.h"

namespace synod::testing {
namespace {

// Only system calls: until the exec, the child shares the test's memory.
[[noreturn]] void BecomeServer(char** arguments, int log, char** environment) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  dup2(log, STDOUT_FILENO);
  dup2(log, STDERR_FILENO);
  close(STDIN_FILENO);
  open("/dev/null", O_RDONLY);
  close_range(3, ~0u, 0);
  // A server starts with no signal blocked or ignored, whatever the test does.
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execve(arguments[0], arguments, environment);
  _exit(127);
}

}  // namespace

ServerProcess::ServerProcess(std::string name, std::string program, std::string config, std::string log,
                             std::vector<std::string> variables)
    : ServerProcess(std::move(name), std::move(program), std::vector<std::string>{std::move(config)}, std::move(log),
                    std::move(variables)) {}

ServerProcess::ServerProcess(std::string name, std::string program, std::vector<std::string> arguments, std::string log,
                             std::vector<std::string> variables)
    : name_(std::move(name)),
      program_(std::move(program)),
      log_(std::move(log)),
      arguments_(std::move(arguments)),
      variables_(std::move(variables)) {}

ServerProcess::~ServerProcess() {
  Signal(SIGKILL);
  Wait();
}

absl::Status ServerProcess::Start() {
  if (Running()) return absl::FailedPreconditionError(absl::StrCat(name_, " runs already"));
  const int log = open(log_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  SYNOD_CHECK(log >= 0) << log_;
  std::vector<char*> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) environment.push_back(*variable);
  for (const std::string& variable : variables_) environment.push_back(const_cast<char*>(variable.c_str()));
  environment.push_back(nullptr);
  std::vector<char*> arguments = {const_cast<char*>(program_.c_str())};
  for (const std::string& argument : arguments_) arguments.push_back(const_cast<char*>(argument.c_str()));
  arguments.push_back(nullptr);
  // fork() would stall all threads while it copies the page tables of a long campaign's histories.
  const pid_t pid = vfork();
  SYNOD_CHECK(pid >= 0);
  if (pid == 0) BecomeServer(arguments.data(), log, environment.data());
  close(log);
  pid_ = pid;
  return absl::OkStatus();
}

void ServerProcess::Signal(int number) {
  if (Running()) kill(pid_, number);
}

void ServerProcess::Wait() {
  if (pid_ == 0) return;
  SYNOD_CHECK(waitpid(pid_, &exit_status_, 0) == pid_);
  pid_ = 0;
}

absl::Status ServerProcess::Terminate(absl::Duration timeout) {
  if (!Running()) return absl::FailedPreconditionError(absl::StrCat(name_, " does not run"));
  Signal(SIGTERM);
  const absl::Time deadline = absl::Now() + timeout;
  while (Running()) {
    if (absl::Now() > deadline) {
      Signal(SIGKILL);
      Wait();
      return absl::DeadlineExceededError(
          absl::StrCat(name_, " still ran ", absl::FormatDuration(timeout), " after SIGTERM"));
    }
    absl::SleepFor(absl::Milliseconds(5));
  }
  if (!WIFEXITED(exit_status_) || WEXITSTATUS(exit_status_) != 0) {
    return absl::InternalError(absl::StrCat(name_, " ended with ", HowItEnded(), " after SIGTERM"));
  }
  return absl::OkStatus();
}

std::string ServerProcess::HowItEnded() const {
  if (WIFSIGNALED(exit_status_)) return absl::StrCat("signal ", WTERMSIG(exit_status_));
  return absl::StrCat("exit code ", WEXITSTATUS(exit_status_));
}

bool ServerProcess::Running() {
  if (pid_ != 0 && waitpid(pid_, &exit_status_, WNOHANG) == pid_) pid_ = 0;
  return pid_ != 0;
}

}  // namespace synod::testing
