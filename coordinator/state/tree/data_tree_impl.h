// The parts of a DataTree. Private to tree.
#pragma once

#include <optional>

#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/quota_tracker.h"
#include "coordinator/state/tree/tree_loader.h"
#include "coordinator/state/tree/tree_writer.h"
#include "coordinator/state/tree/znode_table.h"

namespace synod::tree {

struct DataTree::Impl {
  explicit Impl(access::AclTable* acl_table) : acls(acl_table), table(acl_table) {}

  access::AclTable* acls;  // may be null
  ZnodeTable table;
  QuotaTracker quotas{table};
  TreeWriter writer{table, quotas};
  std::optional<TreeLoader> loader;  // from ForLoading until FinishLoading
};

}  // namespace synod::tree
