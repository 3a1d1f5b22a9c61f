#include "broker/group/slots.h"

#include <algorithm>

#include "broker/cluster/znode_layout.h"
#include "broker/group/znodes.h"
#include "coordinator/base/log.h"

namespace synod::broker::group {
namespace {

// Enough to keep the ensemble busy, few enough that a group somebody asks for is not behind thousands.
constexpr size_t kReadsAtOnce = 128;
constexpr absl::Duration kTryAgain = absl::Milliseconds(100);
// Long enough for a group to be read while its members wait, short enough that none of them gives up.
constexpr absl::Duration kSlotPatience = absl::Seconds(1);

}  // namespace

// ---- who owns what ----

void Slots::SetRegistration(std::optional<Registration> registration) {
  if (registration_ == registration) return;
  registration_ = std::move(registration);
  Reconcile();
}

void Slots::OnImage(const cluster::ImageDelta& delta) {
  Reconcile();
  if (delta.topics.empty() && !delta.quarantine) return;
  std::vector<LiveGroup*> groups;
  All(&groups);
  for (LiveGroup* const group : groups) group->LookAtTopics();
}

void Slots::Reconcile() {
  for (int32_t i = 0; i < cluster::kGroupSlots; ++i) {
    const cluster::GroupSlot& image = world_->image->group_slot(i);
    Slot& slot = slots_[static_cast<size_t>(i)];
    const bool is_mine = registration_ && image.broker == world_->options->id && image.registration == *registration_ &&
                         image.version >= 0 && image.version != slot.taken_version;
    if (slot.tenure) {
      if (is_mine && slot.tenure->claim.version == image.version) continue;
      Release(i, registration_ ? ErrorCode::kNotCoordinator : ErrorCode::kCoordinatorNotAvailable);
    }
    if (!is_mine) continue;
    slot.tenure = {{i, image.version}, ++tenures_};
    Confirm(*slot.tenure);
  }
}

void Slots::OnTrouble(SlotClaim claim, WriteQueue::Trouble trouble) {
  Slot& slot = slots_[static_cast<size_t>(claim.slot)];
  if (!slot.tenure || slot.tenure->claim != claim) return;
  const bool is_taken = trouble == WriteQueue::Trouble::kTaken;
  SLOG_INFO_LIMITED("released group coordinator slot {}: {}", claim.slot,
                    is_taken ? "it was assigned to another broker"
                             : "the outcome of the last write is unknown, so its groups are reloaded");
  Release(claim.slot, is_taken ? ErrorCode::kNotCoordinator : ErrorCode::kCoordinatorNotAvailable);
  if (is_taken) slot.taken_version = claim.version;
  Reconcile();
}

void Slots::Release(int32_t number, ErrorCode error) {
  Slot released = std::exchange(slots_[static_cast<size_t>(number)], {});
  // First the groups, whose answers come in a later turn; the others may begin new requests at once, and find the slot
  // gone.
  for (auto& [name, seat] : released.seats) {
    if (seat.group != nullptr) seat.group->End(error);
  }
  world_->queue->Drop(released.tenure->claim, error);
  for (auto& [name, seat] : released.seats) {
    for (Use& use : seat.waiting) use(error, nullptr);
  }
}

Slots::Slot* Slots::Held(const Tenure& tenure) {
  Slot& slot = slots_[static_cast<size_t>(tenure.claim.slot)];
  return slot.tenure && slot.tenure->number == tenure.number ? &slot : nullptr;
}

void Slots::Later(absl::Duration delay, const Tenure& tenure, absl::AnyInvocable<void()> task) {
  world_->executor->PostAfter(delay, scope_.Bind([this, tenure, task = std::move(task)]() mutable {
    if (Held(tenure) != nullptr) task();
  }));
}

// ---- reading ----

// A former owner's writes check the slot's former version, so none comes after this appointment. This broker's own,
// from a time before, may still be on their way: an entry behind them tells when they are through.
void Slots::Confirm(const Tenure& tenure) {
  world_->queue->Add(tenure.claim, {}, [this, tenure](ErrorCode error) {
    Slot* const slot = Held(tenure);
    if (slot == nullptr) return;
    if (error != ErrorCode::kNone) return Later(kTryAgain, tenure, [this, tenure] { Confirm(tenure); });
    slot->is_confirmed = true;
    for (const auto& [name, seat] : slot->seats) Read(tenure, name);  // somebody waits for them
    ListSoon(tenure);
  });
}

// One list serves all slots that came together.
void Slots::ListSoon(const Tenure& tenure) {
  to_list_.push_back(tenure);
  if (to_list_.size() > 1) return;
  world_->executor->Post(scope_.Bind([this] {
    store_->List(std::string(cluster::kGroupsPath), false,
                 scope_.Bind([this, tenures = std::exchange(to_list_, {})](const cluster::Store::Children& names) {
                   SeatGroups(tenures, names);
                 }));
  }));
}

void Slots::SeatGroups(const std::vector<Tenure>& tenures, const cluster::Store::Children& names) {
  std::array<Slot*, cluster::kGroupSlots> listed{};
  for (const Tenure& tenure : tenures) {
    Slot* const slot = Held(tenure);
    if (slot == nullptr) continue;
    if (!names) {
      Later(kTryAgain, tenure, [this, tenure] { ListSoon(tenure); });
      continue;
    }
    slot->is_listed = true;
    listed[static_cast<size_t>(tenure.claim.slot)] = slot;
  }
  if (!names) return;
  for (const auto& [znode, value] : *names) {
    const std::optional<std::string> group = cluster::UnescapeName(znode);
    if (!group) continue;
    Slot* const slot = listed[static_cast<size_t>(SlotOf(*group))];
    if (slot != nullptr && slot->seats.try_emplace(*group).second) to_read_.emplace_back(*slot->tenure, *group);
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

void Slots::Read(const Tenure& tenure, const std::string& group) {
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

void Slots::TakeSeat(const Tenure& tenure, const std::string& name, std::unique_ptr<StoredGroup> stored) {
  Slot* const slot = Held(tenure);
  if (slot == nullptr) return;
  Seat& seat = slot->seats[name];
  seat.is_reading = false;
  if (stored == nullptr) return Later(kTryAgain, tenure, [this, tenure, name] { Read(tenure, name); });
  seat.is_overdue = false;
  seat.group = std::make_shared<LiveGroup>(world_, name, tenure.claim, std::move(*stored));
  seat.group->Begin();
  for (Use& use : std::exchange(seat.waiting, {})) With(name, std::move(use));
}

// Behind all that was written before.
void Slots::ReadAgain(const Tenure& tenure, const std::string& name) {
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

ErrorCode Slots::Locate(const std::string& group, SlotClaim* claim) const {
  if (!registration_) return ErrorCode::kCoordinatorNotAvailable;
  const Slot& slot = slots_[static_cast<size_t>(SlotOf(group))];
  if (!slot.tenure) return ErrorCode::kNotCoordinator;
  *claim = slot.tenure->claim;
  return ErrorCode::kNone;
}

void Slots::With(const std::string& name, Use use) {
  SlotClaim claim;
  if (const ErrorCode error = Locate(name, &claim); error != ErrorCode::kNone) return use(error, nullptr);
  Slot& slot = slots_[static_cast<size_t>(claim.slot)];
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
        ReadAgain(*slot.tenure, name);
    }
  }
  if (it == slot.seats.end() && slot.is_listed) {
    auto group = std::make_shared<LiveGroup>(world_, name, claim, StoredGroup{std::nullopt, Offsets(name)});
    slot.seats[name].group = group;
    return Run(std::move(group), std::move(use));
  }
  Seat& seat = slot.seats[name];
  if (slot.is_confirmed) Read(*slot.tenure, name);
  if (seat.is_overdue) return use(ErrorCode::kCoordinatorLoadInProgress, nullptr);
  seat.waiting.push_back(std::move(use));
  if (seat.waiting.size() > 1) return;
  Later(kSlotPatience, *slot.tenure, [this, tenure = *slot.tenure, name] { StopWaiting(tenure, name); });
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

void Slots::StopWaiting(const Tenure& tenure, const std::string& group) {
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
  if (!registration_) return ErrorCode::kCoordinatorNotAvailable;
  ErrorCode error = ErrorCode::kNone;
  for (const Slot& slot : slots_) {
    if (slot.tenure && !slot.is_listed) error = ErrorCode::kCoordinatorLoadInProgress;
    for (const auto& [name, seat] : slot.seats) {
      if (seat.group == nullptr) {
        error = ErrorCode::kCoordinatorLoadInProgress;
      } else if (seat.group->exists() && seat.group->standing() == LiveGroup::Standing::kGood) {
        groups->push_back(seat.group.get());
      }
    }
  }
  return error;
}

size_t Slots::owned() const {
  return static_cast<size_t>(
      std::count_if(slots_.begin(), slots_.end(), [](const Slot& slot) { return slot.tenure.has_value(); }));
}

}  // namespace synod::broker::group
