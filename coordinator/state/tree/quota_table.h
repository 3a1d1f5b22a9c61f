// Quotas (specs: ZooKeeper protocol, section 18): what the nodes under /zookeeper/quota say. Follows from the tree, so
// it is in no snapshot and no digest of its own. Private to tree; used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "coordinator/base/quota_format.h"

namespace synod::tree {

// The path that a node at `path` speaks of, "/zookeeper/quota" + P + "/" + `name`: P. REQUIRES IsQuotaNode.
std::string_view QuotaTarget(std::string_view path, std::string_view name);
bool IsQuotaNode(std::string_view path, std::string_view name);

class QuotaTable {
 public:
  // The root and what is below /zookeeper have no quota, as in ZooKeeper: false, nothing done.
  bool Set(std::string_view path, const QuotaLimits& limits);
  void Erase(std::string_view path);
  bool empty() const { return limits_.empty(); }
  const QuotaLimits* Find(std::string_view path) const;
  size_t memory_bytes() const { return limits_.size() * 80; }

 private:
  absl::btree_map<std::string, QuotaLimits, std::less<>> limits_;
};

}  // namespace synod::tree
