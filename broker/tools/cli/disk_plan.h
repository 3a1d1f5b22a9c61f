// Decides where the replicas of a log directory go when it is emptied. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/client/log_dirs.h"

namespace synod::cli {

struct EmptyingPlan {
  kafka::LogDirMoves moves;  // those that have not started
  size_t replicas = 0;       // in the directory, or on their way into it
  int64_t bytes = 0;         // still to copy
  bool cordoned = false;
};

// Each replica, the largest first, goes to the directory that will have the most free space and is not offline,
// cordoned or in `slow`. A move into `path` is taken back. NotFound: there is no such directory. FailedPrecondition: it
// is offline, or a replica fits nowhere.
absl::StatusOr<EmptyingPlan> PlanEmptying(const kafka::LogDirUsage& usage, const std::string& path,
                                          const std::set<std::string>& slow);

}  // namespace synod::cli
