// Applies ZooKeeper's quotas to a DataTree. Private to tree; used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/quota_table.h"
#include "coordinator/state/tree/znode_table.h"

namespace synod::tree {

// Usage is read from the sums that every directory keeps, so nothing is stored for it, and the writes of one multi see
// each other.
//
// Invariant: an attached znode has the flag kQuota if and only if limits are registered for its path.
class QuotaTracker {
 public:
  // `table` outlives it.
  explicit QuotaTracker(const ZnodeTable& table) : table_(table), store_(table.store()) {}

  bool empty() const { return limits_.empty(); }
  // Checks a change at `path`, which is `node` or, if that is kNoHandle, about to be created below `parent`. Returns
  // kQuotaExceeded for an enforced hard limit. Otherwise sets `excess` if the change will exceed a limit.
  Error Check(const ChangeContext& context, std::string_view path, Handle node, Handle parent, int64_t count_growth,
              int64_t bytes_growth, std::optional<QuotaExcess>* excess) const;
  // Call after a znode was attached.
  void OnCreated(Handle handle, std::string_view path);
  // Call after a `zookeeper_limits` znode was created, changed or deleted.
  void LimitsChanged(Handle limits, std::string_view path, bool exists);

  // What clients read: a `zookeeper_stats` znode shows the current usage instead of its stored data. The view is valid
  // until ForgetUsage, which every write calls.
  Stat ShownStat(Handle node) const;
  std::optional<std::string_view> ShownData(Handle handle) const;
  void ForgetUsage() { usage_texts_.clear(); }

  size_t memory_bytes() const { return limits_.memory_bytes(); }

 private:
  struct Usage {
    uint64_t count = 0;
    uint64_t bytes = 0;
  };
  Usage UsageOf(Handle node) const;
  const std::string& UsageText(Handle node) const;

  const ZnodeTable& table_;
  NodeStore& store_;
  QuotaTable limits_;
  mutable std::map<Handle, std::string> usage_texts_;
};

}  // namespace synod::tree
