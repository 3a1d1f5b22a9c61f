#include "coordinator/cli/stores/agreed_time.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::stores {
namespace {

constexpr int64_t kCrediblePauseMs = 3'600'000;

bool Agree(int64_t a_ms, int64_t b_ms) { return absl::Milliseconds(std::abs(a_ms - b_ms)) < kClockTolerance; }

}  // namespace

AgreedTime AgreeOnTime(const std::vector<ClockReading>& readings, int64_t newest_ms) {
  const auto has_majority = [&readings](const ClockReading& one) {
    const auto agreeing = std::ranges::count_if(
        readings, [&one](const ClockReading& other) { return Agree(one.time_ms, other.time_ms); });
    return agreeing >= 2 && 2 * agreeing > std::ssize(readings);
  };
  const auto doubt = [&](const ClockReading& one) {
    if (newest_ms == 0) return std::pair(&one != &readings.back(), one.time_ms);
    const bool behind = one.time_ms < newest_ms && !Agree(one.time_ms, newest_ms);
    return std::pair(behind, behind ? -one.time_ms : one.time_ms);
  };
  const auto confirmed = std::ranges::find_if(readings, has_majority);
  AgreedTime agreed{.confirmed = confirmed != readings.end()};
  const ClockReading& chosen = agreed.confirmed ? *confirmed : *std::ranges::min_element(readings, {}, doubt);
  agreed.now_ms = chosen.time_ms;
  for (const ClockReading& other : readings) {
    if (Agree(other.time_ms, chosen.time_ms)) continue;
    // In whole minutes, so that the text stays the same from one reading to the next.
    const int64_t minutes = (std::abs(other.time_ms - chosen.time_ms) + 30'000) / 60'000;
    absl::StrAppend(&agreed.warning, "the clock of ", other.whose, " is ", absl::FormatDuration(absl::Minutes(minutes)),
                    other.time_ms > chosen.time_ms ? " ahead of" : " behind", " that of ", chosen.whose, "; ");
  }
  if (!agreed.warning.empty())
    absl::StrAppend(&agreed.warning, "the backup uses that of ", chosen.whose, ". Correct the wrong clock");
  return agreed;
}

int64_t PruneBefore(const AgreedTime& now, absl::Duration keep, std::vector<int64_t> times_ms) {
  int64_t left_ms = absl::ToInt64Milliseconds(keep);
  if (now.confirmed) return now.now_ms - left_ms;
  std::erase_if(times_ms, [&now](int64_t time_ms) { return time_ms >= now.now_ms; });
  times_ms.push_back(now.now_ms);
  for (size_t i = times_ms.size() - 1; i > 0; --i) {
    const int64_t before_ms = i > 1 ? times_ms[i - 1] - times_ms[i - 2] : 0;
    const int64_t pause_ms = std::min(times_ms[i] - times_ms[i - 1], std::max(2 * before_ms, kCrediblePauseMs));
    if (pause_ms >= left_ms) return times_ms[i - 1] + pause_ms - left_ms;
    left_ms -= pause_ms;
  }
  return times_ms.front() - left_ms;
}

}  // namespace synod::stores
