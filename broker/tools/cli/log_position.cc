#include "broker/tools/cli/log_position.h"

#include <algorithm>
#include <limits>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {
namespace {

// Kafka's protocol gives negative times other meanings, such as "the end of the log".
int64_t MillisNotBefore1970(absl::Time time) { return std::max<int64_t>(absl::ToUnixMillis(time), 0); }

}  // namespace

std::optional<int64_t> ParseMoment(std::string_view text) {
  absl::string_view moment(text.data(), text.size());
  const bool in_ms = absl::ConsumePrefix(&moment, "s@");
  const bool marked = in_ms || absl::ConsumePrefix(&moment, "@");
  if (int64_t number = 0; absl::SimpleAtoi(moment, &number)) {
    if (number < 0 || (!marked && moment.size() != 13)) return std::nullopt;
    return in_ms || moment.size() > 10 ? number : number * 1000;
  }
  absl::Time out;
  for (const char* date : {"%Y-%m-%dT", "%Y-%m-%d "}) {
    for (const char* time : {"%H:%M", "%H:%M:%E*S"}) {
      for (const char* zone : {"", "%Ez", " %Ez", " UTC", " UTC%Ez", " GMT", " GMT%Ez"}) {
        if (absl::ParseTime(absl::StrCat(date, time, zone), moment, &out, nullptr)) return MillisNotBefore1970(out);
      }
    }
  }
  if (absl::ParseTime("%Y-%m-%d", moment, &out, nullptr)) return MillisNotBefore1970(out);
  return std::nullopt;
}

absl::StatusOr<LogPosition> ParseLogPosition(const std::string& text, std::optional<absl::Time> now) {
  using Kind = LogPosition::Kind;
  if (text == "beginning" || text == "earliest" || text == "start" || text == "oldest")
    return LogPosition{Kind::kBeginning, 0};
  if (text == "end" || text == "latest" || text == "newest") return LogPosition{Kind::kEnd, 0};
  int64_t number = 0;
  if (absl::SimpleAtoi(text, &number) && number > std::numeric_limits<int64_t>::min())
    return number < 0 ? LogPosition{Kind::kLast, -number} : LogPosition{Kind::kOffset, number};
  if (const auto moment = ParseMoment(text); moment.has_value()) return LogPosition{Kind::kTime, *moment};
  // The unit is required: -10 counts records.
  const bool has_unit = !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text.back()));
  if (now.has_value() && has_unit && (text.starts_with('-') || text.starts_with("@-"))) {
    if (const auto ago = ParseTime(text.substr(text.find('-') + 1)); ago.has_value())
      return LogPosition{Kind::kTime, MillisNotBefore1970(*now - *ago)};
  }
  std::string advice =
      "must be beginning (or earliest), end (or latest), an offset, -N for the last N records, or a time such as "
      "2026-12-19T08:30:00, @1797669000000 or -1h";
  if (text == "stored") advice = "is not needed: --group GROUP resumes at the group's committed offsets";
  if (text.starts_with("e@") || text.starts_with(':') || text.ends_with(":end"))
    advice = "names where to stop; give only the start, and stop with --until-end or --count N";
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
