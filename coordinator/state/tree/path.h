// The path rules under the tree's namespace.
#pragma once

#include "coordinator/base/znode_path.h"

namespace synod::tree {

using synod::BaseName;
using synod::IsSystemPath;
using synod::IsValidPath;
using synod::ParentPath;

}  // namespace synod::tree
