// What the process knows of itself, and the end of it.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/log_control.h"

namespace synod::process {

// The version of project() in CMakeLists.txt (scripts/cmake/version.cmake).
extern const char* const kVersion;
// What the process's last words begin with. Another program's main changes it, before it starts a thread.
inline const char* program_name = "synod-coordinator";

struct ProcessUse {
  uint64_t cpu_us = 0;  // user and system time
  uint64_t resident_bytes = 0;
  uint64_t open_files = 0;
  uint64_t max_files = 0;
};

// Any thread. 0 where the kernel does not tell.
ProcessUse ReadProcessUse();
// Without the files, whose count takes as long as there are files.
ProcessUse ReadProcessTimes();
// The limit of open files goes up to what the process may have. A connection is a file: the usual 1,024 are few.
void RaiseFileLimit();
// Writes "PROGRAM: message" to standard error at once. It bypasses the log, which may be blocked or shut down. Any
// thread.
void PrintFatalError(const std::string& message);
// With kJson, PrintFatalError writes a line in the format of the JSON log instead.
void SetFatalErrorFormat(LogFormat format);
// Something durable failed or the state diverged (D12, D13): says so and ends the process with code 1, within half a
// second. Nothing is closed in order: a state that is not known to be right must not be written or told to anybody.
[[noreturn]] void EndProcess(const absl::Status& why);

}  // namespace synod::process
