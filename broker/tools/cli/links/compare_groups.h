// Whether the groups of a promotion continue here where they stopped at the source (C6).
#pragma once

#include <string>
#include <vector>

#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"

namespace synod::cli {

struct ComparedGroups {
  ReadingGroups at_source;  // all that it lists
  std::vector<std::string> warnings;
};

// `topics` are sorted. Before the fence, `final_ends` is null, and a copy may be behind. Unavailable: the link has yet
// to copy an offset. FailedPrecondition: a group would skip records, or has members at the source.
absl::StatusOr<ComparedGroups> CompareGroups(LinkCommand& command, const StoredLink& link,
                                             const std::vector<std::string>& topics, const Offsets* final_ends);

}  // namespace synod::cli
