// The groups of the slots that this broker owns (B8). They are read when a slot comes, many at once, those first that
// somebody asks for.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/group/live_group.h"
#include "broker/group/stored_group.h"
#include "broker/model/error_code.h"
#include "broker/model/ids.h"
#include "broker/slots/owned_slots.h"
#include "broker/slots/write_queue.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::group {

// Loop thread only.
class Slots {
 public:
  // All must outlive it.
  Slots(cluster::Store* store, slots::OwnedSlots* owned, const GroupWorld* world)
      : store_(store), owned_(owned), world_(world) {}

  // See OwnedSlots::Parts.
  void OnConfirmed(const slots::Tenure& tenure);
  void OnReleased(int32_t slot, ErrorCode error);
  // After every change of the image.
  void OnImage(const cluster::ImageDelta& delta);

  // ---- groups ----
  // Calls `use` once with the group, which may be one that nobody heard of before: now, or as soon as it is read.
  // Otherwise with null and
  //   kCoordinatorNotAvailable    this broker has no registration, or lost it meanwhile
  //   kNotCoordinator             the group's slot is another broker's, or became so meanwhile
  //   kCoordinatorLoadInProgress  reading takes longer than clients should wait
  // `use` must not destroy this object.
  using Use = absl::AnyInvocable<void(ErrorCode, LiveGroup*)>;
  void With(const std::string& group, Use use);
  // What With would say at once; kNone: the group is this broker's, read or not. `claim` is that of its slot.
  ErrorCode Locate(const std::string& group, slots::SlotClaim* claim) const;

  // All that are read, by slot and name. kCoordinatorLoadInProgress: some are not yet.
  ErrorCode All(std::vector<LiveGroup*>* groups) const;
  // Those of one slot. Also the errors of Locate.
  ErrorCode OfSlot(int32_t number, std::vector<LiveGroup*>* groups) const;
  // Removes offsets and groups that nobody needed for long. Now and then.
  void Expire();

  void CheckInvariants() const;

 private:
  struct Seat {
    std::shared_ptr<LiveGroup> group;  // null: not read yet
    std::deque<Use> waiting;
    bool is_reading = false;
    bool is_overdue = false;
  };
  struct Slot {
    bool is_listed = false;  // every group that there is has a seat
    std::map<std::string, Seat> seats;
    // These two outlast a release. While the claim is the same, no other broker has had the slot.
    slots::SlotClaim last_claim;
    std::map<std::string, RemainingTimeouts> silent_members;  // of the groups that have not been read again
  };

  void ListSoon(const slots::Tenure& tenure);
  void ListShareGroups(const std::vector<slots::Tenure>& tenures, cluster::Store::Children::value_type others);
  void SeatGroups(const std::vector<slots::Tenure>& tenures, const cluster::Store::Children& names);
  void ReadMore();
  void Read(const slots::Tenure& tenure, const std::string& group);
  void TakeSeat(const slots::Tenure& tenure, const std::string& group, std::unique_ptr<StoredGroup> stored);
  void ReadAgain(const slots::Tenure& tenure, const std::string& group);
  void StopWaiting(const slots::Tenure& tenure, const std::string& group);
  void Run(std::shared_ptr<LiveGroup> group, Use use);
  void Forget(const LiveGroup& group);
  // Null: that time is over.
  Slot* Held(const slots::Tenure& tenure);

  cluster::Store* const store_;
  slots::OwnedSlots* const owned_;
  const GroupWorld* const world_;
  std::array<Slot, cluster::kGroupSlots> slots_;
  std::vector<slots::Tenure> to_list_;
  std::deque<std::pair<slots::Tenure, std::string>> to_read_;
  size_t reads_ = 0;  // groups that are being read
  TaskScope scope_;
};

}  // namespace synod::broker::group
