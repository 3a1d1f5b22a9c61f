#include "broker/tools/cli/log_position.h"

#include <algorithm>
#include <limits>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace synod::cli {

std::optional<int64_t> ParseMoment(std::string_view text) {
  const std::string moment(text);
  for (const char* date : {"%Y-%m-%dT", "%Y-%m-%d "}) {
    for (const char* time : {"%H:%M", "%H:%M:%E*S"}) {
      for (const char* zone : {"", "%Ez", " UTC"}) {
        absl::Time out;
        if (absl::ParseTime(absl::StrCat(date, time, zone), moment, &out, nullptr)) return absl::ToUnixMillis(out);
      }
    }
  }
  absl::Time day;
  if (absl::ParseTime("%Y-%m-%d", moment, &day, nullptr)) return absl::ToUnixMillis(day);
  return std::nullopt;
}

absl::StatusOr<LogPosition> ParseLogPosition(const std::string& text) {
  using Kind = LogPosition::Kind;
  if (text == "beginning" || text == "earliest") return LogPosition{Kind::kBeginning, 0};
  if (text == "end" || text == "latest") return LogPosition{Kind::kEnd, 0};
  int64_t number = 0;
  if (absl::SimpleAtoi(text, &number) && number > std::numeric_limits<int64_t>::min())
    return number < 0 ? LogPosition{Kind::kLast, -number} : LogPosition{Kind::kOffset, number};
  if (const auto moment = ParseMoment(text); moment.has_value()) return LogPosition{Kind::kTime, *moment};
  return absl::InvalidArgumentError("\"" + text +
                                    "\" must be beginning (or earliest), end (or latest), an offset, -N for the last N "
                                    "records, or a time such as 2026-12-19T08:30:00");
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
