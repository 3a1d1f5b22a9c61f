#include "broker/tools/cli/log_position.h"

#include <algorithm>
#include <limits>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/units.h"

namespace synod::cli {

absl::StatusOr<LogPosition> ParseLogPosition(const std::string& text, std::optional<absl::Time> now) {
  using Kind = LogPosition::Kind;
  if (text == "beginning" || text == "earliest" || text == "start" || text == "oldest")
    return LogPosition{Kind::kBeginning, 0};
  if (text == "end" || text == "latest" || text == "newest") return LogPosition{Kind::kEnd, 0};
  int64_t number = 0;
  if (absl::SimpleAtoi(text, &number) && number > std::numeric_limits<int64_t>::min())
    return number < 0 ? LogPosition{Kind::kLast, -number} : LogPosition{Kind::kOffset, number};
  if (const auto moment = ParseMoment(text, now); moment.has_value()) return LogPosition{Kind::kTime, *moment};
  std::string advice =
      "must be beginning (or earliest), end (or latest), an offset, -N for the last N records, or a time such as "
      "2026-12-19T08:30:00, @1797669000000 or -1h";
  if (text == "stored") advice = "is not needed: --group GROUP resumes at the group's committed offsets";
  if (text.starts_with("e@") || text.starts_with(':') || text.ends_with(":end"))
    advice = "names where to stop; give only the start, and stop with --until TIME, --until-end or --count N";
  return absl::InvalidArgumentError(absl::StrCat("\"", text, "\" ", advice));
}

std::optional<int64_t> Resolve(const LogPosition& position, const LogRange& log) {
  const auto within = [&log](int64_t offset) { return std::clamp(offset, log.first, std::max(log.first, log.end)); };
  // Numbers that people give may lie anywhere; offsets are never negative.
  const auto shifted = [](int64_t from, int64_t by) {
    return by > std::numeric_limits<int64_t>::max() - from ? std::numeric_limits<int64_t>::max() : from + by;
  };
  switch (position.kind) {
    case LogPosition::Kind::kBeginning:
      return log.first;
    case LogPosition::Kind::kEnd:
      return log.end;
    case LogPosition::Kind::kOffset:
      return within(position.value);
    case LogPosition::Kind::kLast:
      return within(log.end - position.value);
    case LogPosition::Kind::kTime:
      return within(log.at_time.value_or(log.end));
    case LogPosition::Kind::kShift:
      if (!log.committed.has_value()) return std::nullopt;
      return within(shifted(*log.committed, position.value));
  }
  return std::nullopt;
}

}  // namespace synod::cli
