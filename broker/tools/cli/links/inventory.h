// Accounts for every topic and group at the source of a promotion: it moves, or stays for a reason. `topics` are those
// that move, sorted.
#pragma once

#include <string>
#include <vector>

#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"

namespace synod::cli {

// An error if the source no longer shows one of `topics`, or if a promotion of the whole link would leave a topic
// behind that the link selects.
absl::Status CheckSourceTopics(LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics);

// Prints a line for each reason. `groups` are from AllGroups.
void SayInventory(LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics,
                  const ReadingGroups& groups);

}  // namespace synod::cli
