// Checks what one simulated broker does to its logs: only wrong bytes count as corruption (B27), and committed records
// are set aside before they are truncated (B28).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/model/ids.h"
#include "broker/replication/replicas.h"

namespace synod::sim {

// Outlives the broker's processes.
class TruncationChecker {
 public:
  // Call after every task. Returns what is wrong; empty: nothing.
  std::string Check(broker::replication::Replicas* replicas);
  void OnRestart() { seen_.clear(); }
  // A byte on one of its disks has changed.
  void OnRot() { rotted_ = true; }
  uint64_t committed_truncations() const { return used_.size(); }

 private:
  struct Seen {
    int64_t high_watermark = 0;
    uint64_t rewrites = 0;
    int64_t start_offset = 0;
    int64_t end_offset = INT64_MAX;
    std::vector<broker::log::OffsetRange> damage = {};
  };

  std::string CheckReplica(const broker::replication::Partition& partition);

  std::map<std::pair<broker::TopicId, int32_t>, Seen> seen_;
  std::map<broker::TopicId, int64_t> copy_ends_;  // of all that was ever set aside
  std::set<broker::TopicId> used_;                // of those: they have excused a truncation
  std::set<std::pair<broker::TopicId, broker::TopicPartition>> quarantined_;
  bool rotted_ = false;
};

}  // namespace synod::sim
