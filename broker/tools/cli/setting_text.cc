#include "broker/tools/cli/setting_text.h"

#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/model/setting_units.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

using broker::SettingUnit;

// Empty if a unit adds nothing.
std::string WithUnit(const std::string& name, const std::string& value) {
  int64_t number = 0;
  if (!absl::SimpleAtoi(value, &number) || number == INT64_MAX) return "";
  const SettingUnit unit = broker::UnitOfSetting(name);
  if ((unit == SettingUnit::kBytes || unit == SettingUnit::kBytesPerSecond) && number >= 1024)
    return HumanBytes(static_cast<uint64_t>(number)) + (unit == SettingUnit::kBytes ? "" : "/s");
  if (unit != SettingUnit::kMilliseconds || number < 1000) return "";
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
    SYNOD_ASSIGN_OR_RETURN(settings[name], broker::WithoutUnit(name, text.substr(equals + 1)));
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
      const SettingUnit unit = broker::UnitOfSetting(name);
      if (unit == SettingUnit::kMilliseconds) meaning = absl::StrCat(number, "ms; for days, write ", number, "d");
      if (unit == SettingUnit::kBytes) meaning = absl::StrCat(number, " B; for gibibytes, write ", number, "G");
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
