// K5: the number to which zxids and session ids jump when history may have been lost.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coordinator/base/ids.h"

namespace synod::statemachine {

inline constexpr int64_t kFloorEpochMs = 1'735'689'600'000;  // 2025-01-01T00:00:00Z
inline constexpr int64_t kFloorZxidsPerMs = 4096;
// Session ids must keep their top byte empty. The clock reaches this in the year 2303.
inline constexpr Zxid kMaxFloor(int64_t{1} << 55);

// 0 before 2025; above kMaxFloor for a clock that is too far ahead.
inline Zxid ClockFloor(int64_t wall_ms) {
  constexpr int64_t kLastMs = kFloorEpochMs + kMaxFloor.value() / kFloorZxidsPerMs + 1;
  return Zxid((std::clamp(wall_ms, kFloorEpochMs, kLastMs) - kFloorEpochMs) * kFloorZxidsPerMs);
}

}  // namespace synod::statemachine
