// The main function of a server: command line, --help, --version and exit codes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/runtime/program/arguments.h"

namespace synod::runtime {

inline constexpr int kExitSuccess = 0;
inline constexpr int kExitFailure = 1;
inline constexpr int kExitUsage = 2;

// One way to invoke a program.
struct Mode {
  std::string synopsis;     // the arguments, as in "--verify DIR [LOGDIR]"
  std::string description;  // for --help; may have several lines
  // The first option selects the mode, except in the default mode.
  std::vector<Option> options;
  // Returns the exit code. An error means wrong usage.
  std::function<absl::StatusOr<int>(const Arguments&)> run;
};

struct Program {
  const char* name = nullptr;
  std::string version;
  std::string summary;      // the first line of --help
  std::vector<Mode> modes;  // the first is the default; --help and --version are added
  std::string notes;        // the end of --help
};

// Runs the mode that the command line selects, and returns the exit code. Call it before any thread starts.
int Main(Program program, int argc, char** argv);

// Prints the error to standard error and returns kExitFailure.
int Fail(const absl::Status& error);

}  // namespace synod::runtime
