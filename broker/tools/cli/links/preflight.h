// link create --check: what a new link would not copy, or could not.
#pragma once

#include <string>
#include <vector>

#include "broker/tools/cli/links/link_command.h"

namespace synod::cli {

struct LinkFindings {
  std::vector<std::string> errors;    // the link would stop there
  std::vector<std::string> warnings;  // it stays behind, or behaves differently
  std::vector<std::string> notes;
};

// Changes nothing. `topics` are those of the source that the link selects, sorted.
absl::StatusOr<LinkFindings> CheckNewLink(LinkCommand& command, const std::vector<std::string>& topics);

}  // namespace synod::cli
