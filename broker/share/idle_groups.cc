#include "broker/share/idle_groups.h"

#include <algorithm>
#include <optional>

#include "broker/cluster/znode_layout.h"

namespace synod::broker::share {
namespace {

constexpr absl::Duration kIdleLookInterval = absl::Seconds(10);
// A leader does not learn that a group was reset, or has begun to read the topic.
constexpr uint64_t kLooksPerFullLook = 6;
constexpr absl::Duration kIdleVisitInterval = absl::Milliseconds(100);

}  // namespace

void IdleGroups::Schedule() {
  const bool busy = !visits_.empty() || !due_.empty() || !unvisited_groups_.empty();
  timer_ = world_.parts.replicas->deadlines()->After(busy ? kIdleVisitInterval : kIdleLookInterval, [this] {
    if (world_.parts.clock->Monotonic() - looked_at_ >= kIdleLookInterval) Look();
    BeginVisits();
    std::erase_if(visits_, [](const auto& partition) { return !partition->SkipHiddenRecords(); });
    Schedule();
  });
}

// Only a group's own settings can ask for that.
std::vector<std::string> IdleGroups::ReadCommittedGroups() const {
  std::vector<std::string> groups;
  const auto& configs = world_.parts.image->client_configs();
  for (auto entry = configs.lower_bound(std::string(cluster::kGroupEntityPrefix));
       entry != configs.end() && entry->first.starts_with(cluster::kGroupEntityPrefix); ++entry) {
    std::optional<std::string> group = cluster::UnescapeName(entry->first.substr(cluster::kGroupEntityPrefix.size()));
    if (group && cluster::SettingsOfShareGroup(*world_.parts.options, *world_.parts.image, *group).read_committed)
      groups.push_back(*std::move(group));
  }
  return groups;
}

void IdleGroups::Look() {
  looked_at_ = world_.parts.clock->Monotonic();
  std::map<PartitionId, int64_t> earlier = std::exchange(looked_until_, {});
  if (std::exchange(groups_, ReadCommittedGroups()) != groups_ || ++looks_ % kLooksPerFullLook == 0) earlier.clear();
  if (groups_.empty()) return;
  world_.parts.replicas->ForEach([&](const replication::Partition* partition) {
    if (partition->CheckLeader(-1) != ErrorCode::kNone || !partition->log()->has_held_transactions()) return;
    const PartitionId id{partition->topic_id(), partition->name().partition};
    const int64_t until = looked_until_[id] = partition->last_stable_offset();
    if (earlier[id] < until && !partition->log()->AbortedTransactions(earlier[id], until).empty()) due_.insert(id);
  });
}

void IdleGroups::BeginVisits() {
  while (visits_.size() < kMaxVisits && !(unvisited_groups_.empty() && due_.empty())) {
    if (unvisited_groups_.empty()) {
      const auto next = due_.upper_bound(visited_);
      visited_ = due_.extract(next == due_.end() ? due_.begin() : next).value();
      unvisited_groups_ = groups_;
      continue;
    }
    std::shared_ptr<SharePartition> visit = world_.Open(unvisited_groups_.back(), visited_);
    unvisited_groups_.pop_back();
    if (!std::ranges::contains(visits_, visit)) visits_.push_back(std::move(visit));
  }
}

}  // namespace synod::broker::share
