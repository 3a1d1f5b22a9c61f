// Moves share groups that have no worker past the records of aborted transactions (Q5). Otherwise these would count as
// lag, and as deleted unfinished once retention has removed them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/share/share_partition.h"

namespace synod::broker::share {

// Loop thread only. It looks at the partitions that this broker leads, and visits each one that has a new aborted
// transaction for every group with read_committed. A visit ends at once if the group does not read the partition.
// Invariant: at most kMaxVisits are under way. The partitions take turns for them.
class IdleGroups {
 public:
  static constexpr size_t kMaxVisits = 64;

  explicit IdleGroups(ShareWorld* world) : world_(*world) { Schedule(); }
  ~IdleGroups() { world_.parts.replicas->deadlines()->Cancel(timer_); }
  IdleGroups(const IdleGroups&) = delete;

 private:
  void Schedule();
  std::vector<std::string> ReadCommittedGroups() const;
  void Look();
  void BeginVisits();

  ShareWorld& world_;
  std::vector<std::string> groups_;              // at the last look
  std::map<PartitionId, int64_t> looked_until_;  // the last stable offset of each led partition then
  std::set<PartitionId> due_;
  PartitionId visited_{};                      // the last one that was taken from due_
  std::vector<std::string> unvisited_groups_;  // of that partition
  std::vector<std::shared_ptr<SharePartition>> visits_;
  uint64_t looks_ = 0;
  absl::Duration looked_at_ = -absl::InfiniteDuration();
  Deadlines::Id timer_;
};

}  // namespace synod::broker::share
