#include "broker/slots/owned_slots.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::slots {

OwnedSlots::OwnedSlots(Parts parts)
    : parts_(std::move(parts)),
      queue_(parts_.store, parts_.clock, parts_.loop, parts_.write_interval,
             [this](SlotClaim claim, WriteQueue::Trouble trouble) { OnTrouble(claim, trouble); }) {}

void OwnedSlots::SetRegistration(std::optional<Registration> registration) {
  if (registration_ == registration) return;
  registration_ = std::move(registration);
  Reconcile();
}

void OwnedSlots::Reconcile() {
  for (int32_t i = 0; i < cluster::kGroupSlots; ++i) {
    const cluster::GroupSlot& image = parts_.image->group_slot(i);
    Slot& slot = slots_[i];
    const bool is_mine = registration_ && image.broker == parts_.options->id && image.registration == *registration_ &&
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

void OwnedSlots::OnTrouble(SlotClaim claim, WriteQueue::Trouble trouble) {
  Slot& slot = slots_[claim.slot];
  if (!slot.tenure || slot.tenure->claim != claim) return;
  const bool is_taken = trouble == WriteQueue::Trouble::kTaken;
  SLOG_INFO_LIMITED("released {} coordinator slot {}: {}", parts_.kind, claim.slot,
                    is_taken ? "it was assigned to another broker"
                             : "the outcome of the last write is unknown, so its state is reloaded");
  Release(claim.slot, is_taken ? ErrorCode::kNotCoordinator : ErrorCode::kCoordinatorNotAvailable);
  if (is_taken) slot.taken_version = claim.version;
  Reconcile();
}

void OwnedSlots::Release(int32_t slot, ErrorCode error) {
  const SlotClaim claim = std::exchange(slots_[slot], {}).tenure->claim;
  parts_.on_released(slot, error);
  queue_.Drop(claim, error);
}

// A former owner's writes check the slot's former version, so none follows this appointment. This broker's own may
// still be in flight: an entry behind them tells when they are through.
void OwnedSlots::Confirm(const Tenure& tenure) {
  queue_.Add(tenure.claim, {}, [this, tenure](ErrorCode error) {
    if (!Holds(tenure)) return;
    if (error != ErrorCode::kNone) return After(kRetryDelay, tenure, [this, tenure] { Confirm(tenure); });
    slots_[tenure.claim.slot].confirmed = true;
    parts_.on_confirmed(tenure);
  });
}

ErrorCode OwnedSlots::Check(int32_t slot) const {
  if (!registration_) return ErrorCode::kCoordinatorNotAvailable;
  return tenure(slot) ? ErrorCode::kNone : ErrorCode::kNotCoordinator;
}

bool OwnedSlots::Holds(const Tenure& tenure) const {
  const std::optional<Tenure>& present = slots_[tenure.claim.slot].tenure;
  return present && present->number == tenure.number;
}

size_t OwnedSlots::size() const {
  return std::ranges::count_if(slots_, [](const Slot& slot) { return slot.tenure.has_value(); });
}

void OwnedSlots::After(absl::Duration delay, const Tenure& tenure, Task task) {
  parts_.loop->PostAfter(delay, scope_.Bind([this, tenure, task = std::move(task)]() mutable {
    if (Holds(tenure)) task();
  }));
}

void OwnedSlots::CheckInvariants() const {
  queue_.CheckInvariants();
  for (int32_t i = 0; i < cluster::kGroupSlots; ++i) {
    const Slot& slot = slots_[i];
    if (!slot.tenure) {
      SYNOD_CHECK(!slot.confirmed) << parts_.kind << " slot " << i;
      continue;
    }
    const cluster::GroupSlot& image = parts_.image->group_slot(i);
    SYNOD_CHECK(registration_ && image.broker == parts_.options->id &&
                image.registration.czxid == registration_->czxid && slot.tenure->claim.version == image.version)
        << parts_.kind << " slot " << i << " is not this broker's (B7, B8)";
  }
}

}  // namespace synod::broker::slots
