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

// "beginning", "earliest", "start" or "oldest"; "end", "latest" or "newest"; "17"; "-10" (the last ten); or what
// ParseMoment accepts. InvalidArgument: none of these.
absl::StatusOr<LogPosition> ParseLogPosition(const std::string& text, std::optional<absl::Time> now = std::nullopt);

// One partition's log.
struct LogRange {
  int64_t first = 0, end = 0;        // end: of the next record
  std::optional<int64_t> at_time;    // of the time asked for; nullopt: no record is as young
  std::optional<int64_t> committed;  // by the group
};
// Its offset, always from `first` to `end`. nullopt: a shift without a commit.
std::optional<int64_t> Resolve(const LogPosition& position, const LogRange& log);

}  // namespace synod::cli
