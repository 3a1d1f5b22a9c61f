// How many cores the process may use, and how many threads they are worth.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace synod::process {

// The environment variable SYNOD_CORES, or else the process's CPU affinity within the limit of its control group.
// InvalidArgument: the variable is not a number of cores.
absl::StatusOr<size_t> UsableCores();

// The lowest CPU quota of the process's control group and its ancestors, in whole cores, rounded up. `root` precedes
// /proc and /sys. Both versions of control groups are read.
std::optional<size_t> ControlGroupCores(const std::string& root);

// The size of a pool for which a key asks for `wanted` threads. On two cores it is 0: the loop does the work, because
// handing it over would only add to it.
constexpr size_t PoolThreads(uint32_t wanted, size_t cores) {
  const size_t most = cores <= 2 ? 0 : cores / 2;
  return wanted < most ? wanted : most;
}

}  // namespace synod::process
