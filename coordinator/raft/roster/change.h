// A request to change the roster, with the arguments, checks and errors of ZooKeeper's `reconfig` (M5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "coordinator/raft/roster/roster.h"

namespace synod::roster {

inline constexpr size_t kMaxServers = 255;

struct Change {
  std::string joining;  // "server.N=..." separated by commas; a listed server gets the new line
  std::string leaving;  // server IDs separated by commas; applied first, and unlisted ones are ignored
  // The whole new roster, separated by commas or line breaks. If set, `joining` and `leaving` are ignored.
  std::optional<std::string> members;
  int64_t from_version = -1;  // the required version of /zookeeper/config; -1: any
  bool operator==(const Change&) const = default;
};

enum class Error {
  kOk,
  kBadArguments,
  kBadVersion,
  kNewConfigNoQuorum,  // decided by the leader (M3), never by PlanChange
  kReconfigInProgress,
  kReconfigDisabled,
  kNoAuth,
  kUnimplemented,
};

struct Conditions {
  bool enabled = false;            // reconfigEnabled
  bool authorized = false;         // A13
  bool in_progress = false;        // another change is running and may not be superseded
  bool standalone_enabled = true;  // standaloneEnabled: the ensemble may not shrink to one voter
  int64_t version = 0;             // of /zookeeper/config
};

struct Plan {
  Error error = Error::kOk;
  std::string message;  // printable; says what to do
  Roster target;        // as ParseRoster reads it back, so it equals `current` if nothing changes
};

// Checks in ZooKeeper's order: enabled, not standalone, no other change, version, arguments, authorization.
Plan PlanChange(const Roster& current, const Change& change, const Conditions& conditions);

}  // namespace synod::roster
