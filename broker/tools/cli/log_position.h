// Places in the logs of a topic's partitions, as people name them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace synod::cli {

struct LogPosition {
  enum class Kind {
    kBeginning,
    kEnd,
    kOffset,  // value
    kLast,    // so many before the end
    kTime,    // the first record of this time (ms since 1970) or later
    kShift,   // so many after what the group has committed; before it if negative
  };
  Kind kind = Kind::kBeginning;
  int64_t value = 0;
};

// "beginning", "earliest", "start" or "oldest"; "end", "latest" or "newest"; "17"; "-10" (the last ten); a moment; or,
// if `now` is given, "-1h" or "@-1h" (that long before it). InvalidArgument: none of these.
absl::StatusOr<LogPosition> ParseLogPosition(const std::string& text, std::optional<absl::Time> now = std::nullopt);
// ms since 1970 of "2026-12-19", "2026-12-19T08:30", "...:15.250", with "Z" or "+01:00" behind, or with a space for the
// T; UTC unless it says otherwise. Also a Unix time: 13 digits or kcat's "s@N" in ms, or rpk's "@N", which is in
// seconds if it has at most 10 digits. Never negative. nullopt: none of these.
std::optional<int64_t> ParseMoment(std::string_view text);

// One partition's log.
struct LogRange {
  int64_t first = 0, end = 0;        // end: of the next record
  std::optional<int64_t> at_time;    // of the time asked for; nullopt: no record is as young
  std::optional<int64_t> committed;  // by the group
};
// Its offset, always from `first` to `end`. nullopt: a shift without a commit.
std::optional<int64_t> Resolve(const LogPosition& position, const LogRange& log);

}  // namespace synod::cli
