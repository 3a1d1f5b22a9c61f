// What each `synod ensemble` command does to the roster. Applying an edit to its own result changes nothing, so an
// interrupted command can be run again.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/raft/roster/roster.h"

namespace synod::cli {

// A server as the user wrote it. Omitted parts of the line are taken from the roster if the server is listed.
struct ServerArgument {
  uint32_t id = 0;
  roster::ServerLine line;
  bool has_role = false;
};

// Pairs of ID and ADDRESS, or single words "server.ID=ADDRESS" or "ID=ADDRESS". InvalidArgument quotes the word.
absl::StatusOr<std::vector<ServerArgument>> ParseServerArguments(const std::vector<std::string>& words);

// All fail with FailedPrecondition, which names the command to use instead.
absl::Status AddServer(const ServerArgument& server, roster::Roster* roster);
absl::Status SetServerRole(uint32_t id, bool observer, roster::Roster* roster);
absl::Status SetServerAddress(const ServerArgument& server, roster::Roster* roster);
absl::Status ReplaceServer(uint32_t old_id, const ServerArgument& server, roster::Roster* roster);

}  // namespace synod::cli
