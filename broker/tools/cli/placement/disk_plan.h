// Decides which log directory a moving replica goes to, so that no move fills one. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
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

// What the log directories of one broker can still take from other brokers.
class LogDirRoom {
 public:
  LogDirRoom(const kafka::LogDirUsage& usage, const std::set<std::string>& slow);

  // False: no directory is online and tells its free space.
  bool known() const { return !directories_.empty(); }
  // For a replica that is already in `path`, and will grow by `bytes`.
  void Reserve(const std::string& path, int64_t bytes);
  // Chooses by the broker's own rule for a new replica, but among the directories in which `bytes` fit, and reserves
  // them. Nullopt: there is none.
  std::optional<std::string> Take(int64_t bytes);

 private:
  struct Directory {
    int64_t room = 0;
    size_t replicas = 0;
    bool slow = false;
  };
  std::map<std::string, Directory> directories_;
};

}  // namespace synod::cli
