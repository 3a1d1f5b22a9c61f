// Dates a backup by several clocks, so that one wrong clock neither misdates nor deletes anything (P8).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace synod::stores {

// Clocks that differ by less agree.
inline constexpr absl::Duration kClockTolerance = absl::Minutes(1);

struct ClockReading {
  std::string whose;  // "this host", "coordinator host1:2181"
  int64_t time_ms = 0;
};

struct AgreedTime {
  int64_t now_ms = 0;
  bool confirmed = false;    // most clocks, and at least two, agree with it
  std::string warning = "";  // names the clocks that do not
};

// `readings` are of one moment, and this host's is the first. Without a majority, the earliest clock counts that is not
// behind `newest_ms`, the newest time in the store; if all are, the latest. For an empty store (0) it is the last one.
AgreedTime AgreeOnTime(const std::vector<ClockReading>& readings, int64_t newest_ms);

// The time before which pruning may delete. `times_ms` are those of what the store has, oldest first. Unless `now` is
// confirmed, a pause counts as at most twice the one before it, or an hour, because it may be a jump of the clock.
int64_t PruneBefore(const AgreedTime& now, absl::Duration keep, std::vector<int64_t> times_ms);

}  // namespace synod::stores
