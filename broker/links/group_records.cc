#include "broker/links/group_records.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "broker/cluster/maps.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::links {
namespace {

std::string GroupRecordPath(const std::string& link, int32_t slot) {
  return absl::StrCat(cluster::SeenGroupsPath(link), "/", slot);
}

bool HaveSameFindings(const cluster::SeenGroups& a, const cluster::SeenGroups& b) {
  const auto same_offset = [](const auto& x, const auto& y) {
    return x.first == y.first && x.second.reason == y.second.reason &&
           (x.second.here > x.second.source) == (y.second.here > y.second.source);
  };
  const auto same_group = [&](const auto& x, const auto& y) {
    return x.first == y.first && x.second.refused == y.second.refused &&
           std::ranges::equal(x.second.offsets, y.second.offsets, same_offset);
  };
  return a.omitted == b.omitted && (a.read_ms > 0) == (b.read_ms > 0) &&
         std::ranges::equal(a.groups, b.groups, same_group);
}

}  // namespace

void GroupRecords::FollowSlots() {
  std::erase_if(records_, [this](const auto& entry) { return !owned_.Holds(entry.second.tenure); });
  std::vector<slots::Tenure> tenures;
  std::vector<std::string> paths;
  for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) {
    if (!owned_.tenure(slot).has_value() || records_.contains(slot)) continue;
    tenures.push_back(*owned_.tenure(slot));
    paths.push_back(GroupRecordPath(context_.name, slot));
  }
  if (paths.empty() || std::exchange(reading_, true)) return;
  context_.store->Read(std::move(paths), scope_.Bind([this, tenures](const cluster::Store::Values& values) {
    reading_ = false;
    for (size_t i = 0; values.has_value() && i < tenures.size(); ++i) {
      const std::string data = (*values)[i].value_or(cluster::Value()).data;
      const auto seen = cluster::DecodeSeenGroups(context_.link().source_cluster, data).value_or(cluster::SeenGroups());
      records_[tenures[i].claim.slot] = {tenures[i], seen, seen};
    }
  }));
}

const cluster::SeenGroups* GroupRecords::Find(int32_t slot) const {
  const Record* const record = cluster::Find(records_, slot);
  return record != nullptr && owned_.Holds(record->tenure) ? &record->seen : nullptr;
}

void GroupRecords::Set(int32_t slot, cluster::SeenGroups seen, bool silent) {
  Record& record = records_.at(slot);
  record.seen = std::move(seen);
  if (record.writing || record.stored == record.seen) return;
  const int64_t now_ms = context_.clock->WallMillis();
  if (!silent && record.stored.has_value() && HaveSameFindings(*record.stored, record.seen) &&
      std::abs(now_ms - record.written_ms) < cluster::kSeenGroupsRefreshMs)
    return;
  record.written_ms = now_ms;
  record.writing = true;
  record.stored = record.seen;
  auto write = cluster::Write::Put(GroupRecordPath(context_.name, slot),
                                   cluster::EncodeSeenGroups(context_.link().source_cluster, record.seen));
  write.make_parents = true;
  const auto written = [this, slot, tenure = record.tenure.number](const cluster::WriteOutcome& outcome) {
    const auto found = records_.find(slot);
    if (found == records_.end() || found->second.tenure.number != tenure) return;
    found->second.writing = false;
    if (outcome.result != cluster::WriteResult::kDone) found->second.stored.reset();
  };
  context_.store->Commit({cluster::Write::Check(cluster::GroupSlotPath(slot), record.tenure.claim.version),
                          context_.Unchanged(), std::move(write)},
                         scope_.Bind(written));
}

}  // namespace synod::broker::links
