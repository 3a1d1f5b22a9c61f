#include "broker/model/setting_units.h"

#include <cstdint>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/units.h"

namespace synod::broker {

SettingUnit UnitOfSetting(std::string_view name) {
  if (name.ends_with(".ms")) return SettingUnit::kMilliseconds;
  if (name.ends_with(".throttled.rate") || name.ends_with(".bytes.per.second")) return SettingUnit::kBytesPerSecond;
  return name.ends_with(".bytes") ? SettingUnit::kBytes : SettingUnit::kNone;
}

absl::StatusOr<std::string> WithoutUnit(const std::string& name, const std::string& value) {
  const SettingUnit unit = UnitOfSetting(name);
  if (unit == SettingUnit::kNone || value.empty() || !absl::ascii_isalpha(static_cast<unsigned char>(value.back())))
    return value;
  const auto wrong = [&](const char* advice) {
    return absl::InvalidArgumentError(absl::StrCat(name, "=", value, " is not ", advice));
  };
  if (unit == SettingUnit::kMilliseconds) {
    const std::optional<absl::Duration> time = ParseDuration(value);
    const int64_t ms = time.has_value() ? absl::ToInt64Milliseconds(*time) : 0;
    if (time != absl::Milliseconds(ms))
      return wrong("a duration; give milliseconds, or one such as 90s, 15m, 12h or 7d");
    return absl::StrCat(ms);
  }
  const std::optional<int64_t> bytes = unit == SettingUnit::kBytes ? ParseSize(value) : ParseByteRate(value);
  if (!bytes.has_value()) return wrong("a size; give bytes, or one such as 512K, 10GB or 1.5G (powers of 1,024)");
  return absl::StrCat(*bytes);
}

}  // namespace synod::broker
