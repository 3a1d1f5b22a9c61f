// The roster: the replicated list of server lines, which clients read in /zookeeper/config.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/raft/roster/server_line.h"

namespace synod::roster {

// By the N of server.N (base/server_number.h). Empty for a standalone server.
using Roster = std::map<uint32_t, ServerLine>;

// The N of server.N. InvalidArgument quotes the text.
absl::StatusOr<uint32_t> ParseServerNumber(std::string_view text);
// One "server.N=VALUE". InvalidArgument quotes the text and says which part is wrong.
absl::StatusOr<std::pair<uint32_t, ServerLine>> ParseEntry(std::string_view text);

// One entry per line, as in the membership setting or /zookeeper/config. Skips blank lines, comments and the version.
absl::StatusOr<Roster> ParseRoster(std::string_view text);
// The value of the membership setting: no version, and no line break at the end.
std::string FormatRoster(const Roster& roster);
// The version in the text of /zookeeper/config; 0 if it has none.
int64_t ConfigVersion(std::string_view config_text);

size_t CountVoters(const Roster& roster);

}  // namespace synod::roster
