// `synod`: the command line of an ensemble.
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "broker/tools/cli/verbs.h"
#include "broker/tools/schemas/decoder_main.h"
#include "coordinator/base/build_version.h"
#include "coordinator/cli/cli.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/exit_code.h"
#include "coordinator/cli/profile_store.h"

int main(int argc, char** argv) {
  // Debian's Abseil checks the order of all locks by default, which costs gRPC a tenth of its time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  synod::schemas::RunIfDecoderProcess(argc, argv);
  // A reader that goes away (synod ls | head) ends us by a failed write, not by a signal in the middle of a session.
  signal(SIGPIPE, SIG_IGN);
  std::vector<std::string> arguments(argv + 1, argv + argc);
  synod::cli::HideCredentialArguments(argc, argv);
  const char* servers = getenv("SYNOD_SERVERS");
  const bool given = servers != nullptr && *servers != '\0';
  const int code = synod::cli::RunCommandLine(std::move(arguments), given ? servers : synod::cli::kDefaultServers,
                                              isatty(STDIN_FILENO) && isatty(STDOUT_FILENO),
                                              {std::cin, std::cout, std::cerr, isatty(STDIN_FILENO) != 0,
                                               isatty(STDERR_FILENO) != 0, isatty(STDOUT_FILENO) != 0},
                                              synod::cli::AddBrokerVerbs, synod::kBuildVersion,
                                              synod::cli::DefaultProfileDirectories());
  if (std::cout.flush()) return code;
  // A reader that went away wanted no more; anything else is output that the user misses.
  pollfd out = {STDOUT_FILENO, POLLOUT, 0};
  if (poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0) return code;
  std::cerr << "synod: cannot write to standard output" << std::endl;
  return code == synod::cli::kExitOk ? synod::cli::kExitUnavailable : code;
}
