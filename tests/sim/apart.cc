#include "tests/sim/apart.h"

#include <sanitizer/lsan_interface.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::sim {
namespace {

// What the child tells, a line each: `fault N` when it strikes; in the end `count N NAME`, `trace N`, and `failure`
// with all that is left.
void Tell(FILE* out, const RunResult& result) {
  for (const auto& [name, count] : result.counts) std::fprintf(out, "count %lu %s\n", count, name.c_str());
  std::fprintf(out, "trace %lu\nfailure%s", result.trace, result.failure.c_str());
}

// The sanitizer does not look by itself when a process ends by _exit.
bool Leaked() {
#ifdef __SANITIZE_ADDRESS__
  return __lsan_do_recoverable_leak_check() != 0;
#else
  return false;
#endif
}

std::string ReadAll(int from) {
  std::string all;
  char buffer[4096];
  for (ssize_t got = 0; (got = read(from, buffer, sizeof buffer)) > 0;) all.append(buffer, static_cast<size_t>(got));
  return all;
}

// False: the process died before it came to its end.
bool Understand(std::string_view told, RunResult* result) {
  while (!told.empty()) {
    constexpr std::string_view kFailure = "failure";
    if (told.substr(0, kFailure.size()) == kFailure) {
      result->failure = told.substr(kFailure.size());
      return true;
    }
    const std::string_view line = told.substr(0, told.find('\n'));
    told.remove_prefix(std::min(told.size(), line.size() + 1));
    const size_t number = line.find(' ') + 1, name = line.find(' ', number);
    const uint64_t value = std::strtoull(line.data() + number, nullptr, 10);
    if (line[0] == 'f') result->faults.push_back(static_cast<int>(value));
    if (line[0] == 't') result->trace = value;
    if (line[0] == 'c') result->counts[std::string(line.substr(name + 1))] = value;
  }
  return false;
}

}  // namespace

RunResult RunApart(const RunFunction& run, const RunOptions& options) {
  int ends[2];
  SYNOD_CHECK(pipe(ends) == 0);
  std::fflush(nullptr);
  const pid_t child = fork();
  SYNOD_CHECK(child >= 0);
  if (child == 0) {
    close(ends[0]);
    FILE* const out = fdopen(ends[1], "w");
    RunOptions told = options;
    told.on_fault = [out](int number) {
      std::fprintf(out, "fault %d\n", number);
      std::fflush(out);
    };
    RunResult result = run(told);
    if (result.failure.empty() && Leaked()) result.failure = "memory was leaked";
    Tell(out, result);
    std::fflush(nullptr);
    _exit(0);
  }
  close(ends[1]);
  const std::string told = ReadAll(ends[0]);
  close(ends[0]);
  int status = 0;
  SYNOD_CHECK(waitpid(child, &status, 0) == child);
  RunResult result;
  if (!Understand(told, &result)) {
    result.failure =
        absl::StrCat("a broken invariant ended the process: signal ", WIFSIGNALED(status) ? WTERMSIG(status) : 0);
  }
  return result;
}

}  // namespace synod::sim
