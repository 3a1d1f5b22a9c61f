// The slots that this broker owns, and the writes that are fenced by them (B8). Each kind of coordinator has one of
// these, and loads its own state when a slot is confirmed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/model/error_code.h"
#include "broker/model/options.h"
#include "broker/slots/write_queue.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::slots {

// One period of owning a slot. After a write with an unknown outcome, the same claim begins a new one.
struct Tenure {
  SlotClaim claim;
  uint64_t number = 0;
};

// Loop thread only. A slot is owned while the image assigns it to this broker's present registration.
class OwnedSlots {
 public:
  static constexpr absl::Duration kRetryDelay = absl::Milliseconds(100);

  // The pointers must outlive the object.
  struct Parts {
    const char* kind;  // for the log: "group"
    const BrokerOptions* options;
    const cluster::ClusterImage* image;
    cluster::Store* store;
    const Clock* clock;
    Executor* loop;
    absl::Duration write_interval;
    // All writes of earlier tenures have their outcome, so the slot's state can be read.
    std::function<void(const Tenure&)> on_confirmed;
    // The slot's state must be dropped, and its waiting requests get this error.
    std::function<void(int32_t slot, ErrorCode)> on_released;
  };
  explicit OwnedSlots(Parts parts);

  // nullopt: the broker has none, or cannot know (B7). Then it owns no slot.
  void SetRegistration(std::optional<Registration> registration);
  // Call after every change of the image.
  void Reconcile();
  // Begins a new tenure, because the ensemble holds something else than the coordinator expected.
  void Reload(const Tenure& tenure) { OnTrouble(tenure.claim, WriteQueue::Trouble::kUnknown); }

  // kNone if the slot is owned; else kNotCoordinator, or kCoordinatorNotAvailable without a registration.
  ErrorCode Check(int32_t slot) const;
  bool registered() const { return registration_.has_value(); }
  const std::optional<Tenure>& tenure(int32_t slot) const { return slots_[slot].tenure; }
  bool confirmed(int32_t slot) const { return slots_[slot].confirmed; }
  bool Holds(const Tenure& tenure) const;
  size_t size() const;
  // Runs `task` after `delay`, unless the tenure has ended.
  void After(absl::Duration delay, const Tenure& tenure, Task task);
  WriteQueue* queue() { return &queue_; }
  const WriteQueue& queue() const { return queue_; }

  void CheckInvariants() const;

 private:
  struct Slot {
    std::optional<Tenure> tenure;
    bool confirmed = false;
    int32_t taken_version = -1;  // another broker has it, though the image does not show that yet
  };

  void OnTrouble(SlotClaim claim, WriteQueue::Trouble trouble);
  void Release(int32_t slot, ErrorCode error);
  void Confirm(const Tenure& tenure);

  const Parts parts_;
  WriteQueue queue_;
  std::optional<Registration> registration_;
  std::array<Slot, cluster::kGroupSlots> slots_;
  uint64_t tenures_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::slots
