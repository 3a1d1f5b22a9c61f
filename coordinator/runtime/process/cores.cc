#include "coordinator/runtime/process/cores.h"

#include <sched.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/printable.h"

namespace synod::process {
namespace {

constexpr size_t kCoresMax = 4096;

// No limit is written as "max" in version 2, and as -1 in version 1.
std::optional<size_t> QuotaCores(const std::string& directory, bool unified) {
  int64_t quota = 0, period = 0;
  if (unified) {
    std::ifstream(directory + "/cpu.max") >> quota >> period;
  } else {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<size_t>((quota - 1) / period + 1);
}

}  // namespace

std::optional<size_t> ControlGroupCores(const std::string& root) {
  std::optional<size_t> lowest;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));  // id, controllers, path
    if (fields.size() != 3 || !fields[2].starts_with('/')) continue;
    const bool unified = fields[1].empty();
    if (!unified && absl::StrCat(",", fields[1], ",").find(",cpu,") == std::string::npos) continue;
    // In version 1 the directory may name the controllers in another order; "cpu" is then a link to it.
    std::vector<std::string> mounts = {fields[1]};
    if (!unified) mounts.emplace_back("cpu");
    // A container may see its own group at the top, under a path that names the host's.
    for (std::string path = fields[2];; path.resize(path.rfind('/'))) {
      for (const std::string& mount : mounts) {
        const auto cores = QuotaCores(absl::StrCat(root, "/sys/fs/cgroup/", mount, path), unified);
        if (cores.has_value()) lowest = std::min(*cores, lowest.value_or(SIZE_MAX));
      }
      if (path.empty()) break;
    }
  }
  return lowest;
}

absl::StatusOr<size_t> UsableCores() {
  size_t cores = 0;
  if (const char* const text = std::getenv("SYNOD_CORES"); text != nullptr && *text != '\0') {
    if (absl::SimpleAtoi(text, &cores) && cores >= 1 && cores <= kCoresMax) return cores;
    return absl::InvalidArgumentError(absl::StrCat("the environment variable SYNOD_CORES is \"", Printable(text),
                                                   "\"; set it to a whole number from 1 to ", kCoresMax,
                                                   ", or unset it"));
  }
  cpu_set_t allowed;
  cores = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? static_cast<size_t>(CPU_COUNT(&allowed))
                                                              : std::thread::hardware_concurrency();
  return std::max<size_t>(std::min(cores, ControlGroupCores("").value_or(cores)), 1);
}

}  // namespace synod::process
