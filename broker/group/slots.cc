#include "broker/group/slots.h"

#include <algorithm>

#include "broker/cluster/znode_layout.h"
#include "broker/group/znodes.h"
#include "broker/slots/slot_lookup.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::group {
namespace {

// Enough to keep the ensemble busy, few enough that a group somebody asks for is not behind thousands.
constexpr size_t kReadsAtOnce = 128;
// Long enough for a group to be read while its members wait, short enough that none of them gives up.
constexpr absl::Duration kSlotPatience = absl::Seconds(1);

}  // namespace

void Slots::OnImage(const cluster::ImageDelta& delta) {
  if (delta.topics.empty() && !delta.quarantine && !delta.acls) return;
  std::vector<LiveGroup*> groups;
  All(&groups);
  for (LiveGroup* const group : groups) group->OnImage(delta);
}

void Slots::OnReleased(int32_t number, ErrorCode error) {
  Slot& slot = slots_[static_cast<size_t>(number)];
  slot.is_listed = false;
  std::map<std::string, Seat> released = std::exchange(slot.seats, {});
  // First the groups, whose answers come in a later turn; the others may begin new requests at once, and find the slot
  // gone.
  for (auto& [name, seat] : released) {
    if (seat.group == nullptr) continue;
    if (RemainingTimeouts silent = seat.group->members().SilentMembers(); !silent.empty())
      slot.silent_members[name] = std::move(silent);
    seat.group->End(error);
  }
  for (auto& [name, seat] : released) {
    for (Use& use : seat.waiting) use(error, nullptr);
  }
}

Slots::Slot* Slots::Held(const slots::Tenure& tenure) {
  return owned_->Holds(tenure) ? &slots_[static_cast<size_t>(tenure.claim.slot)] : nullptr;
}

// ---- reading ----

void Slots::OnConfirmed(const slots::Tenure& tenure) {
  Slot& slot = *Held(tenure);
  if (std::exchange(slot.last_claim, tenure.claim) != tenure.claim) slot.silent_members.clear();
  for (const auto& [name, seat] : slot.seats) Read(tenure, name);  // somebody waits for them
  ListSoon(tenure);
}

// One list serves all slots that came together.
void Slots::ListSoon(const slots::Tenure& tenure) {
  to_list_.push_back(tenure);
  if (to_list_.size() > 1) return;
  world_->executor->Post(scope_.Bind([this] {
    store_->List(std::string(cluster::kGroupsPath), false,
                 scope_.Bind([this, tenures = std::exchange(to_list_, {})](cluster::Store::Children names) {
                   names ? ListShareGroups(tenures, *std::move(names)) : SeatGroups(tenures, names);
                 }));
  }));
}

void Slots::ListShareGroups(const std::vector<slots::Tenure>& tenures, cluster::Store::Children::value_type others) {
  store_->List(std::string(cluster::kSharesPath), false,
               scope_.Bind([this, tenures, others = std::move(others)](cluster::Store::Children names) {
                 if (names) names->insert(names->end(), others.begin(), others.end());
                 SeatGroups(tenures, names);
               }));
}

void Slots::SeatGroups(const std::vector<slots::Tenure>& tenures, const cluster::Store::Children& names) {
  std::array<Slot*, cluster::kGroupSlots> listed{};
  for (const slots::Tenure& tenure : tenures) {
    Slot* const slot = Held(tenure);
    if (slot == nullptr) continue;
    if (!names) {
      owned_->After(slots::OwnedSlots::kRetryDelay, tenure, [this, tenure] { ListSoon(tenure); });
      continue;
    }
    slot->is_listed = true;
    listed[static_cast<size_t>(tenure.claim.slot)] = slot;
  }
  if (!names) return;
  for (const auto& [znode, value] : *names) {
    const std::optional<std::string> group = cluster::UnescapeName(znode);
    if (!group) continue;
    Slot* const slot = listed[static_cast<size_t>(slots::SlotOf(*group))];
    if (slot != nullptr && slot->seats.try_emplace(*group).second)
      to_read_.emplace_back(*owned_->tenure(slots::SlotOf(*group)), *group);
  }
  ReadMore();
}

void Slots::ReadMore() {
  while (reads_ < kReadsAtOnce && !to_read_.empty()) {
    const auto [tenure, group] = std::move(to_read_.front());
    to_read_.pop_front();
    Read(tenure, group);
  }
}

void Slots::Read(const slots::Tenure& tenure, const std::string& group) {
  Slot* const slot = Held(tenure);
  if (slot == nullptr) return;
  const auto it = slot->seats.find(group);
  if (it == slot->seats.end() || it->second.group != nullptr || it->second.is_reading) return;
  it->second.is_reading = true;
  ++reads_;
  ReadGroup(store_, group, scope_.Bind([this, tenure, group](std::unique_ptr<StoredGroup> stored) {
    --reads_;
    TakeSeat(tenure, group, std::move(stored));
    ReadMore();
  }));
}

void Slots::TakeSeat(const slots::Tenure& tenure, const std::string& name, std::unique_ptr<StoredGroup> stored) {
  Slot* const slot = Held(tenure);
  if (slot == nullptr) return;
  Seat& seat = slot->seats[name];
  seat.is_reading = false;
  if (stored == nullptr)
    return owned_->After(slots::OwnedSlots::kRetryDelay, tenure, [this, tenure, name] { Read(tenure, name); });
  seat.is_overdue = false;
  seat.group = std::make_shared<LiveGroup>(world_, name, tenure.claim, std::move(*stored));
  seat.group->members().ResumeTimeouts(slot->silent_members[name]);
  slot->silent_members.erase(name);
  seat.group->Begin();
  for (Use& use : std::exchange(seat.waiting, {})) With(name, std::move(use));
}

// Behind all that was written before.
void Slots::ReadAgain(const slots::Tenure& tenure, const std::string& name) {
  Seat& seat = Held(tenure)->seats[name];
  seat.group = nullptr;
  seat.is_reading = true;
  world_->queue->Add(tenure.claim, {}, [this, tenure, name](ErrorCode) {
    Slot* const slot = Held(tenure);
    if (slot == nullptr) return;
    slot->seats[name].is_reading = false;
    Read(tenure, name);
  });
}

// ---- groups ----

ErrorCode Slots::Locate(const std::string& group, slots::SlotClaim* claim) const {
  const int32_t slot = slots::SlotOf(group);
  const ErrorCode error = owned_->Check(slot);
  if (error == ErrorCode::kNone) *claim = owned_->tenure(slot)->claim;
  return error;
}

void Slots::With(const std::string& name, Use use) {
  slots::SlotClaim claim;
  if (const ErrorCode error = Locate(name, &claim); error != ErrorCode::kNone) return use(error, nullptr);
  Slot& slot = slots_[static_cast<size_t>(claim.slot)];
  const slots::Tenure tenure = *owned_->tenure(claim.slot);
  auto it = slot.seats.find(name);
  if (it != slot.seats.end() && it->second.group != nullptr) {
    switch (it->second.group->standing()) {
      case LiveGroup::Standing::kGood:
        return Run(it->second.group, std::move(use));
      case LiveGroup::Standing::kDeleted:
        slot.seats.erase(it);
        it = slot.seats.end();
        break;
      case LiveGroup::Standing::kDoubtful:
        ReadAgain(tenure, name);
    }
  }
  if (it == slot.seats.end() && slot.is_listed) {
    auto group = std::make_shared<LiveGroup>(world_, name, claim, StoredGroup{std::nullopt, Offsets(name)});
    slot.seats[name].group = group;
    return Run(std::move(group), std::move(use));
  }
  Seat& seat = slot.seats[name];
  if (owned_->confirmed(claim.slot)) Read(tenure, name);
  if (seat.is_overdue) return use(ErrorCode::kCoordinatorLoadInProgress, nullptr);
  seat.waiting.push_back(std::move(use));
  if (seat.waiting.size() > 1) return;
  owned_->After(kSlotPatience, tenure, [this, tenure, name] { StopWaiting(tenure, name); });
}

void Slots::Run(std::shared_ptr<LiveGroup> group, Use use) {
  use(ErrorCode::kNone, group.get());
  if (!group->exists()) Forget(*group);
}

// Unless another one has the name by now.
void Slots::Forget(const LiveGroup& group) {
  auto& seats = slots_[static_cast<size_t>(group.claim().slot)].seats;
  const auto it = seats.find(group.name());
  if (it != seats.end() && it->second.group.get() == &group) seats.erase(it);
}

void Slots::StopWaiting(const slots::Tenure& tenure, const std::string& group) {
  auto& seats = Held(tenure)->seats;
  const auto it = seats.find(group);
  if (it == seats.end() || it->second.group != nullptr) return;
  it->second.is_overdue = true;
  for (Use& use : std::exchange(it->second.waiting, {})) use(ErrorCode::kCoordinatorLoadInProgress, nullptr);
}

void Slots::Expire() {
  for (Slot& slot : slots_) {
    std::vector<std::shared_ptr<LiveGroup>> groups;
    for (const auto& [name, seat] : slot.seats) {
      if (seat.group != nullptr) groups.push_back(seat.group);
    }
    for (const auto& group : groups) {
      group->Expire();
      if (!group->exists() || group->standing() == LiveGroup::Standing::kDeleted) Forget(*group);
    }
  }
}

ErrorCode Slots::All(std::vector<LiveGroup*>* groups) const {
  if (!owned_->registered()) return ErrorCode::kCoordinatorNotAvailable;
  ErrorCode error = ErrorCode::kNone;
  for (int32_t i = 0; i < cluster::kGroupSlots; ++i) {
    if (owned_->tenure(i) && OfSlot(i, groups) != ErrorCode::kNone) error = ErrorCode::kCoordinatorLoadInProgress;
  }
  return error;
}

ErrorCode Slots::OfSlot(int32_t number, std::vector<LiveGroup*>* groups) const {
  if (const ErrorCode error = owned_->Check(number); error != ErrorCode::kNone) return error;
  const Slot& slot = slots_[static_cast<size_t>(number)];
  bool complete = slot.is_listed;
  for (const auto& [name, seat] : slot.seats) {
    if (seat.group == nullptr || seat.group->standing() == LiveGroup::Standing::kDoubtful) {
      complete = false;
    } else if (seat.group->exists() && seat.group->standing() == LiveGroup::Standing::kGood) {
      groups->push_back(seat.group.get());
    }
  }
  return complete ? ErrorCode::kNone : ErrorCode::kCoordinatorLoadInProgress;
}

void Slots::CheckInvariants() const {
  SYNOD_CHECK(to_read_.empty() || reads_ >= kReadsAtOnce) << "groups wait to be read, and nothing will read them";
  for (int32_t number = 0; number < cluster::kGroupSlots; ++number) {
    const Slot& slot = slots_[static_cast<size_t>(number)];
    SYNOD_CHECK(!slot.is_listed || owned_->confirmed(number)) << "slot " << number;
    for (const auto& [name, seat] : slot.seats) {
      SYNOD_CHECK(owned_->tenure(number)) << name;
      if (seat.group == nullptr) continue;
      SYNOD_CHECK(owned_->confirmed(number) && seat.group->claim() == owned_->tenure(number)->claim) << name << " (B8)";
      SYNOD_CHECK(slot.last_claim == seat.group->claim()) << name << " (B7)";
      SYNOD_CHECK(seat.waiting.empty() && !seat.is_reading && !seat.is_overdue) << name;
      seat.group->CheckInvariants();
    }
  }
}

}  // namespace synod::broker::group
