// A server program as a child process, for tests that kill and pause it.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace synod::testing {

// Not thread-safe. The thread that starts it must outlive it: the kernel ties their lives together, so that no server
// is left behind by a test that died.
class ServerProcess {
 public:
  // `name` is for messages. `program` is run with one argument, `config`, and writes to the end of `log`. It has our
  // environment, and `variables` ("NAME=value") besides.
  ServerProcess(std::string name, std::string program, std::string config, std::string log,
                std::vector<std::string> variables = {});
  // With any arguments.
  ServerProcess(std::string name, std::string program, std::vector<std::string> arguments, std::string log,
                std::vector<std::string> variables = {});
  // SIGKILL, if it runs.
  ~ServerProcess();
  ServerProcess(const ServerProcess&) = delete;

  // FailedPrecondition: it runs already.
  absl::Status Start();
  // Nothing if it does not run.
  void Signal(int number);
  // Until it has ended, which it must have been told to.
  void Wait();
  // SIGTERM, and waits until it has ended by itself. DeadlineExceeded: it had to be killed. Internal: it ended with an
  // error.
  absl::Status Terminate(absl::Duration timeout);
  // Looks whether it has ended meanwhile.
  bool Running();
  // How it ended last, for people: "signal 6", "exit code 1".
  std::string HowItEnded() const;

  const std::string& log() const { return log_; }
  // 0: it does not run.
  pid_t pid() const { return pid_; }

 private:
  const std::string name_, program_, log_;
  const std::vector<std::string> arguments_, variables_;
  pid_t pid_ = 0;  // 0: does not run
  int exit_status_ = 0;
};

}  // namespace synod::testing
