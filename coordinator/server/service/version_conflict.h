// The message of a write that failed for its version.
#pragma once

#include <string>

#include "coordinator/access/caller.h"
#include "coordinator/state/statemachine/command.h"
#include "coordinator/state/statemachine/outcome.h"
#include "coordinator/state/tree/data_tree.h"

namespace synod::service {

// Gives the expected version, and the actual one if `caller` may read it. It names no path, which a chroot would
// change. Empty for an operation without a version. REQUIRES: `outcome` is kBadVersion, and was the last to be applied.
std::string ExplainBadVersion(const statemachine::Operation& operation, const statemachine::Outcome& outcome,
                              const tree::DataTree& tree, const access::Caller& caller);

}  // namespace synod::service
