#include "broker/controller/group_slots.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/cluster/reachability.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::controller {

using cluster::GroupSlot;
using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

namespace {

// A transaction's coordinator and the leaders of its partitions call each other, so it needs a link to every broker.
std::set<BrokerId> PossibleSlotOwners(const Brokers& brokers) {
  std::map<BrokerId, std::set<BrokerId>> cut;
  for (const auto& [id, broker] : brokers) {
    for (const BrokerId other : broker.disks.unreachable) {
      if (!cluster::ReportsUnreachable(brokers, id, other)) continue;
      cut[id].insert(other);
      cut[other].insert(id);
    }
  }
  std::map<std::pair<bool, size_t>, std::set<BrokerId>> by_drawbacks;
  for (const auto& [id, broker] : brokers) by_drawbacks[{broker.leaving, cut[id].size()}].insert(id);
  return by_drawbacks.empty() ? std::set<BrokerId>() : by_drawbacks.begin()->second;
}

}  // namespace

std::map<int32_t, GroupSlot> ReassignSlots(const std::vector<GroupSlot>& now, const Brokers& brokers) {
  std::map<BrokerId, std::set<int32_t>> owned;  // by who may own slots
  for (const BrokerId id : PossibleSlotOwners(brokers)) owned[id];
  std::map<int32_t, GroupSlot> changes;
  if (owned.empty()) return changes;
  std::vector<int32_t> free;
  for (int32_t slot = 0; slot < static_cast<int32_t>(now.size()); ++slot) {
    const auto owner = owned.find(now[slot].broker);
    if (owner != owned.end() && brokers.at(owner->first).registration == now[slot].registration) {
      owner->second.insert(slot);
    } else {
      free.push_back(slot);
    }
  }
  const auto less = [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); };
  while (true) {
    const auto poorest = std::min_element(owned.begin(), owned.end(), less);
    int32_t slot = 0;
    if (!free.empty()) {
      slot = free.back();
      free.pop_back();
    } else {
      const auto richest = std::max_element(owned.begin(), owned.end(), less);
      if (richest->second.size() <= poorest->second.size() + 1) break;
      slot = *richest->second.rbegin();
      richest->second.erase(slot);
    }
    poorest->second.insert(slot);
    changes[slot] = {poorest->first, brokers.at(poorest->first).registration, now[slot].epoch + 1, now[slot].version};
  }
  return changes;
}

namespace {

// A broker that was rolled back would finish no transaction of its slots, ignore pending offsets, and refuse the
// members of consumer groups and share groups.
Brokers SlotCandidates(const cluster::ClusterImage& image) {
  Brokers candidates = image.brokers();
  for (const std::string_view feature :
       {cluster::kTransactionsFeature, cluster::kConsumerGroupsFeature, cluster::kShareGroupsFeature}) {
    if (image.features().enabled.contains(feature))
      std::erase_if(candidates, [feature](const auto& entry) { return !entry.second.features.contains(feature); });
  }
  return candidates.empty() ? image.brokers() : candidates;
}

}  // namespace

GroupSlots::GroupSlots(Mandate* mandate, const cluster::ClusterImage* image) : mandate_(mandate), image_(image) {
  OnImage(/*concerned=*/true);
}

void GroupSlots::OnImage(bool concerned) {
  owed_ |= concerned;
  if (!owed_ || busy_ || image_->zxid() < seen_after_) return;
  owed_ = false;
  std::vector<GroupSlot> now;
  for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) now.push_back(image_->group_slot(slot));
  std::vector<Write> writes;
  for (auto& [slot, owner] : ReassignSlots(now, SlotCandidates(*image_))) {
    owner.epoch = std::max(owner.epoch, image_->history().CounterFloor());
    std::string data = cluster::EncodeGroupSlot(owner);
    const std::string path = cluster::GroupSlotPath(slot);
    const bool there = owner.version >= 0;
    writes.push_back(there ? Write::Set(path, std::move(data), owner.version) : Write::Create(path, std::move(data)));
    writes.back().make_parents = !there;
  }
  if (writes.empty()) return;
  busy_ = true;
  mandate_->Commit(std::move(writes), [this](const WriteOutcome& outcome) {
    seen_after_ = outcome.zxid;
    const bool done = outcome.result == WriteResult::kDone;
    mandate_->After(done ? absl::ZeroDuration() : kRetryDelay, [this] {
      busy_ = false;
      OnImage(/*concerned=*/true);
    });
  });
}

}  // namespace synod::broker::controller
