// Measures the age of containers and TTL znodes across leaders (L5). Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/server/service/leader/container_ages.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

// Used by the leader only. The next leader continues from the log clock of the last entry, so while a znode ages, this
// one logs an entry at least every kLogInterval. It uses only commands that every release applies alike.
class IdleClock {
 public:
  // A change of leader loses at most this much time, besides the time without a leader.
  static constexpr absl::Duration kLogInterval = absl::Seconds(2);
  // The settings that hold the marks of ContainerAges.
  static constexpr std::string_view kEmptiedSetting = "emptied_containers";
  static constexpr std::string_view kUnusedSetting = "unused_containers";

  struct Options {
    absl::Duration container_idle;
    absl::Duration container_unused;  // zero: containers that never had a child are kept
  };
  // `state` must outlive it.
  IdleClock(const Options& options, const statemachine::StateMachine* state);

  // Continues from the marks of the previous leaders.
  void BeginLeading();
  // Takes note of the containers that have become idle, and returns which znodes are due.
  tree::IdleBounds Advance(uint64_t log_clock_us);
  // What to log now. If it is lost, it comes again after kLogInterval.
  std::vector<statemachine::Operation> TakeOperations(uint64_t log_clock_us);
  // Deletes the marks. They say nothing about the zxids that a mirror brings from ZooKeeper (Z2).
  std::vector<statemachine::Operation> TakeResets(uint64_t log_clock_us);

 private:
  std::string_view Saved(std::string_view setting) const { return state_->Setting(setting).value_or(""); }
  tree::AgingZnodes Aging() const;

  const statemachine::StateMachine* const state_;
  const bool removes_unused_;
  ContainerAges emptied_;
  ContainerAges unused_;
  uint64_t next_proposal_us_ = 0;
};

}  // namespace synod::service
