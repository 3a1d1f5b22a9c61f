// What a restore or a forced recovery does to the state (K5 to K7); see StateMachine::Restore and docs/backup.md.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "coordinator/base/ids.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::statemachine {

struct RestorePlan {
  Zxid floor;                // zxids and session ids continue above it (clock_floor.h)
  uint32_t counter_gap = 0;  // added to versions and sequence counters
};

// The part of the gap that does not depend on time: it covers bursts.
inline constexpr uint32_t kCounterGapMin = 100'000;

// kCounterGapMin, and 100 for each second between the restored state and now.
uint32_t DefaultCounterGap(int64_t state_wall_ms, int64_t now_wall_ms);

// FailedPrecondition: the floor is not above the state's zxid. InvalidArgument: it is above kMaxFloor. OutOfRange: the
// gap would overflow a counter; the message names the znode and the largest gap that fits.
absl::Status CheckRestore(const StateMachine& machine, const RestorePlan& plan);

}  // namespace synod::statemachine
