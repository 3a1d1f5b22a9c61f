// Fills an empty tree from the records of a snapshot (D8, D9). Private to tree; used by one thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/access/intern_table.h"
#include "coordinator/state/tree/quota_tracker.h"
#include "coordinator/state/tree/tree_writer.h"
#include "coordinator/state/tree/znode_table.h"

namespace synod::tree {

// Needs no look-up by path, which would miss the processor's cache for every record. Paths ascend in byte order, so
// none repeats, and all paths that begin with a given one follow it without a gap: the parent of a record is among the
// loaded znodes whose paths are prefixes of the previous record's. It is found once for each run of siblings.
class TreeLoader {
 public:
  // All outlive it. `acls` may be null.
  TreeLoader(const access::AclTable* acls, ZnodeTable& table, QuotaTracker& quotas, TreeWriter& writer)
      : acls_(acls), table_(table), store_(table.store()), quotas_(quotas), writer_(writer) {}

  // DataLoss: malformed, out of order, or without its parent or ACL.
  absl::Status Add(std::string_view path, std::string_view value);
  // See DataTree::FinishLoading.
  absl::Status Finish(bool exact_counters);

 private:
  struct Prefix {
    size_t length;
    Handle handle;
  };

  // The znode whose path is the first `length` bytes of last_path_, or kNoHandle.
  Handle FindPrefix(size_t length) const;
  // Finds and checks the parent of last_path_, which is `path`.
  absl::Status BeginRun(std::string_view path);

  const access::AclTable* const acls_;
  ZnodeTable& table_;
  const NodeStore& store_;
  QuotaTracker& quotas_;
  TreeWriter& writer_;
  std::string last_path_;
  Handle parent_ = kNoHandle;        // of last_path_
  size_t name_offset_ = 0;           // in last_path_
  std::optional<AclId> known_acl_;   // the last that was found in acls_
  std::vector<Prefix> prefixes_;     // of last_path_, itself included; the shortest first
  std::vector<Handle> directories_;  // all znodes with children
  std::vector<Handle> limits_;       // all znodes with Znode::kLimits
};

}  // namespace synod::tree
