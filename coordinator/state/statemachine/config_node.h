// What a membership change reads from /zookeeper/config (M5).
#pragma once

#include <string_view>

#include "coordinator/access/caller.h"
#include "coordinator/base/ids.h"
#include "coordinator/state/tree/data_tree.h"

namespace synod::statemachine {

inline constexpr std::string_view kConfigPath = "/zookeeper/config";

// The version that clients read in its text; 0 if there is none.
Zxid ConfigNodeVersion(const tree::DataTree& tree);
bool MayWriteConfigNode(const tree::DataTree& tree, const access::Caller& caller);

}  // namespace synod::statemachine
