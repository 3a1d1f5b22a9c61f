#include "broker/tools/cli/setting_text.h"

#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {
namespace {

bool IsInMilliseconds(const std::string& name) { return name.ends_with(".ms"); }
bool IsRateInBytes(const std::string& name) {
  return name.ends_with(".throttled.rate") || name.ends_with(".bytes.per.second");
}
bool IsInBytes(const std::string& name) { return name.ends_with(".bytes") || IsRateInBytes(name); }

absl::StatusOr<std::string> WithoutUnit(const std::string& name, const std::string& value) {
  // The brokers judge all else.
  if (value.empty() || !absl::ascii_isalpha(value.back())) return value;
  const auto wrong = [&](const char* advice) {
    return absl::InvalidArgumentError(absl::StrCat(name, "=", value, " is not ", advice));
  };
  if (IsInMilliseconds(name)) {
    const std::optional<absl::Duration> time = ParseTime(value);
    const int64_t ms = time.has_value() ? absl::ToInt64Milliseconds(*time) : 0;
    if (time != absl::Milliseconds(ms))
      return wrong("a duration; give milliseconds, or one such as 90s, 15m, 12h or 7d");
    return absl::StrCat(ms);
  }
  if (!IsInBytes(name)) return value;
  const std::optional<int64_t> bytes = ParseByteRate(value);
  if (!bytes.has_value()) return wrong("a size; give bytes, or a whole number with K, M, G or T (powers of 1,024)");
  return absl::StrCat(*bytes);
}

// Empty if a unit adds nothing.
std::string WithUnit(const std::string& name, const std::string& value) {
  int64_t number = 0;
  if (!absl::SimpleAtoi(value, &number) || number == INT64_MAX) return "";
  if (IsInBytes(name) && number >= 1024)
    return HumanBytes(static_cast<uint64_t>(number)) + (IsRateInBytes(name) ? "/s" : "");
  if (!IsInMilliseconds(name) || number < 1000) return "";
  const int64_t days = number / 86'400'000;
  const absl::Duration rest = absl::Milliseconds(number % 86'400'000);
  return (days > 0 ? absl::StrCat(days, "d") : "") + (rest > absl::ZeroDuration() ? absl::FormatDuration(rest) : "");
}

}  // namespace

absl::StatusOr<kafka::SettingValues> ParseSettings(const std::vector<std::string>& texts) {
  kafka::SettingValues settings;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    if (equals == 0 || equals == std::string::npos)
      return absl::InvalidArgumentError("--config must be NAME=VALUE, such as retention.ms=7d, got \"" + text + "\"");
    const std::string name = text.substr(0, equals);
    SYNOD_ASSIGN_OR_RETURN(settings[name], WithoutUnit(name, text.substr(equals + 1)));
  }
  return settings;
}

kafka::SettingValues Changed(const kafka::Settings& present, const kafka::SettingValues& set,
                             const std::vector<std::string>& removed) {
  kafka::SettingValues own;
  for (const auto& [name, setting] : present) {
    if (setting.is_own) own[name] = setting.value.value_or("");
  }
  for (const std::string& name : removed) own.erase(name);
  for (const auto& [name, value] : set) own[name] = value;
  return own;
}

std::vector<std::string> BareNumbersExplained(const std::vector<std::string>& texts) {
  std::vector<std::string> lines;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    const std::string name = text.substr(0, equals), value = text.substr(equals + 1);
    std::string meaning = WithUnit(name, value);
    int32_t number = 0;
    if (meaning.empty() && absl::StrContains(name, "retention.") && absl::SimpleAtoi(value, &number) && number > 0) {
      if (IsInMilliseconds(name)) meaning = absl::StrCat(number, "ms; for days, write ", number, "d");
      if (IsInBytes(name)) meaning = absl::StrCat(number, " B; for gibibytes, write ", number, "G");
    }
    if (!meaning.empty()) lines.push_back(absl::StrCat(text, " is ", meaning));
  }
  return lines;
}

std::string SettingText(const std::string& name, const std::string& value) {
  const std::string meaning = WithUnit(name, value);
  return meaning.empty() ? value : absl::StrCat(value, " (", meaning, ")");
}

std::string DescribedSettingText(const std::string& name, const kafka::Setting& setting) {
  if (setting.secret) return "(hidden)";
  const std::string value = setting.value.value_or("");
  return setting.no_effect.empty() ? SettingText(name, value) : value + " (no effect)";
}

}  // namespace synod::cli
