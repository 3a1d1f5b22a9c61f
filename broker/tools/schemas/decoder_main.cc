#include "broker/tools/schemas/decoder_main.h"

#include <seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <map>
#include <string>

#include "broker/tools/schemas/decoder_process.h"
#include "broker/tools/schemas/formats.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

constexpr rlim_t kDecoderMemoryBytes = 256 << 20;
constexpr timeval kTimePerRecord = {1, 0};  // of the processor, so that a busy machine fails no record

// In addition to what the program has mapped so far, which is terabytes with a sanitizer.
rlim_t DataLimit() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != "VmData:") {
  }
  rlim_t kibibytes = 0;
  status >> kibibytes;
  return (kibibytes << 10) + kDecoderMemoryBytes;
}

// Afterwards the process can only compute, and use its socket. Where the kernel has no seccomp, the limits remain.
void Confine() {
  const rlimit memory{DataLimit(), DataLimit()}, none{0, 0}, few{3, 3};
  setrlimit(RLIMIT_DATA, &memory);
  setrlimit(RLIMIT_NOFILE, &few);  // the standard three; poll() needs a limit above 0
  for (const auto resource : {RLIMIT_CORE, RLIMIT_FSIZE, RLIMIT_NPROC}) setrlimit(resource, &none);
  prctl(PR_SET_DUMPABLE, 0);
  scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
  for (const char* name :
       {"read",         "write",     "recvfrom",  "sendto",         "poll",         "ppoll",           "brk",
        "mmap",         "munmap",    "mremap",    "madvise",        "mprotect",     "futex",           "clock_gettime",
        "gettimeofday", "getrandom", "setitimer", "rt_sigprocmask", "rt_sigreturn", "restart_syscall", "exit",
        "exit_group"})
    seccomp_rule_add(filter, SCMP_ACT_ALLOW, seccomp_syscall_resolve_name(name), 0);
  seccomp_load(filter);
  seccomp_release(filter);
}

absl::StatusOr<std::string> Answer(const Fields& request, std::map<std::string, absl::StatusOr<ToJson>>* compiled) {
  if (request.size() > 5) {
    Schema schema{request[2], {}};
    for (size_t i = 4; i + 1 < request.size(); i += 2) schema.texts.push_back({request[i], request[i + 1]});
    (*compiled)[request[0]] =
        CompileSchema(schema, request[3] == kForPeopleField ? JsonStyle::kForPeople : JsonStyle::kForScripts);
  }
  const absl::StatusOr<ToJson>& to_json = (*compiled)[request[0]];
  SYNOD_RETURN_IF_ERROR(to_json.status());
  SYNOD_ASSIGN_OR_RETURN(const std::string json, (*to_json)(request[1]));
  if (json.size() > kMaxJsonBytes) return absl::InvalidArgumentError("its JSON would be larger than 16 MiB");
  return WithPlainCharacters(json);
}

}  // namespace

void RunIfDecoderProcess(int argc, char** argv) {
  if (argc != 2 || std::string_view(argv[1]) != kDecoderArgument) return;
  prctl(PR_SET_NAME, "synod-decoder");
  Confine();
  std::map<std::string, absl::StatusOr<ToJson>> compiled;
  for (Fields request; ReceiveFields(STDIN_FILENO, absl::Hours(24), &request) && request.size() >= 2;) {
    const itimerval limit{{}, kTimePerRecord};
    setitimer(ITIMER_PROF, &limit, nullptr);  // its signal ends the process
    const absl::StatusOr<std::string> json = Answer(request, &compiled);
    if (!SendFields(STDIN_FILENO, absl::Hours(24), {json.value_or(""), std::string(json.status().message())})) break;
  }
  _exit(0);
}

}  // namespace synod::schemas
