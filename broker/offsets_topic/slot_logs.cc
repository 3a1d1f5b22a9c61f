#include "broker/offsets_topic/slot_logs.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/offsets_topic/records.h"

namespace synod::broker::offsets_topic {

using group::LiveGroup;

SlotLogs::SlotLogs(const Parts& parts, std::function<void()> on_append)
    : parts_(parts), on_append_(std::move(on_append)) {
  parts_.groups->SetListener(
      scope_.Bind([this](const LiveGroup& live, const auto& change) { OnChange(live, change.offset); }));
}

const CompactedLog* SlotLogs::Open(int32_t number) {
  Slot& slot = slots_[number];
  if (parts_.groups->owned()->Check(number) != ErrorCode::kNone) return nullptr;
  const bool restored = parts_.image->group_slot(number).epoch < parts_.image->history().CounterFloor();
  if (restored || slot.log.end_offset() - FirstOffset(number) > parts_.offsets_per_epoch) {
    RaiseEpoch(number);
    return nullptr;
  }
  slot.was_read = true;
  if (StaysOpen(&slot)) return &slot.log;
  std::vector<LiveGroup*> groups;
  if (parts_.groups->ListSlot(number, &groups) != ErrorCode::kNone) return nullptr;
  slot.tenure = parts_.groups->owned()->tenure(number);
  slot.log.SkipTo(FirstOffset(number));
  for (const LiveGroup* live : groups) AppendGroup(*live, &slot.log);
  SweepLater();
  return &slot.log;
}

bool SlotLogs::StaysOpen(Slot* slot) const {
  if (slot->tenure && !parts_.groups->owned()->Holds(*slot->tenure)) Close(slot);
  return slot->tenure.has_value();
}

void SlotLogs::Close(Slot* slot) {
  slot->tenure.reset();
  slot->log.Clear();
}

// The coordinators reload the slot, as after any appointment. If the write fails, the next reader repeats it.
void SlotLogs::RaiseEpoch(int32_t number) {
  if (std::exchange(slots_[number].raising_epoch, true)) return;
  cluster::GroupSlot owner = parts_.image->group_slot(number);
  const auto reached = static_cast<int32_t>(slots_[number].log.end_offset() >> 32);
  owner.epoch = std::max({owner.epoch + 1, reached + 1, parts_.image->history().CounterFloor()});
  parts_.store->Commit(
      {cluster::Write::Set(cluster::GroupSlotPath(number), cluster::EncodeGroupSlot(owner), owner.version)},
      scope_.Bind([this, number](const cluster::WriteOutcome&) { slots_[number].raising_epoch = false; }));
}

void SlotLogs::SweepLater() {
  if (std::exchange(sweeping_, true)) return;
  parts_.loop->PostAfter(kSweepInterval, scope_.Bind([this] {
    sweeping_ = false;
    for (Slot& slot : slots_) {
      if (!std::exchange(slot.was_read, false)) Close(&slot);
      if (!StaysOpen(&slot)) continue;
      slot.log.ExpireTombstones();
      SweepLater();
    }
  }));
}

void SlotLogs::OnChange(const LiveGroup& live, const std::optional<TopicPartition>& offset) {
  const int32_t number = live.claim().slot;
  Slot& slot = slots_[number];
  const group::CommittedOffset* const committed =
      offset ? live.offsets().Find(offset->topic, offset->partition) : nullptr;
  const bool deleted = offset ? committed == nullptr : live.standing() == LiveGroup::Standing::kDeleted;
  if (!StaysOpen(&slot)) {
    if (!deleted || parts_.groups->owned()->Check(number) != ErrorCode::kNone) return;
    slot.log.SkipTo(FirstOffset(number));
    return slot.log.SkipTombstone();
  }
  if (offset) {
    AppendOffset(OffsetKey(live.name(), *offset), committed, &slot.log);
  } else if (deleted || live.consumer() == nullptr) {
    AppendGroup(live, &slot.log);
  } else {
    return AppendGroupLater(live);
  }
  on_append_();
}

void SlotLogs::AppendGroupLater(const LiveGroup& live) {
  const bool scheduled = !delayed_.empty();
  delayed_[live.name()] = live.weak_from_this();
  if (scheduled) return;
  parts_.loop->PostAfter(kMembershipDelay, scope_.Bind([this] {
    for (const auto& [name, weak] : std::exchange(delayed_, {})) {
      const std::shared_ptr<const LiveGroup> changed = weak.lock();
      if (changed == nullptr || changed->standing() != LiveGroup::Standing::kGood) continue;
      Slot& slot = slots_[changed->claim().slot];
      if (StaysOpen(&slot)) AppendGroup(*changed, &slot.log);
    }
    on_append_();
  }));
}

void SlotLogs::AppendGroup(const LiveGroup& live, CompactedLog* log) const {
  if (live.share() != nullptr) return;
  const bool deleted = live.standing() == LiveGroup::Standing::kDeleted;
  std::set<std::string> present;
  if (!deleted) {
    for (const group::Offsets::Line& line : live.offsets().All())
      AppendOffset(*present.insert(OffsetKey(live.name(), line.partition)).first, line.value, log);
  }
  for (const std::string& key : log->KeysWithPrefix(OffsetKeyPrefix(live.name()))) {
    if (!present.contains(key)) AppendOffset(key, nullptr, log);
  }
  const int64_t now_ms = parts_.clock->WallMillis();
  if (deleted) return log->Append(GroupKey(live.name()), std::nullopt, now_ms);
  // As in Kafka, a group that never had members has no record of its own.
  if (!live.protocol_type().empty()) log->Append(GroupKey(live.name()), GroupValue(live.ClassicView(), now_ms), now_ms);
}

void SlotLogs::AppendOffset(const std::string& key, const group::CommittedOffset* committed, CompactedLog* log) const {
  const std::string* const before = log->Find(key);
  if (committed == nullptr) {
    if (before != nullptr) log->Append(key, std::nullopt, parts_.clock->WallMillis());
    return;
  }
  std::string value = OffsetValue(*committed);
  if (before == nullptr || *before != value) log->Append(key, std::move(value), committed->commit_ms);
}

}  // namespace synod::broker::offsets_topic
