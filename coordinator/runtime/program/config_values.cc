#include "coordinator/runtime/program/config_values.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/check.h"

namespace synod::runtime {
namespace {

std::optional<int64_t> ToInteger(const std::string& text, Dialect dialect) {
  if (dialect == Dialect::kZooKeeper && absl::StartsWithIgnoreCase(text, "0x")) {
    uint64_t bits = 0;
    if (!absl::SimpleHexAtoi(text, &bits) || bits > static_cast<uint64_t>(kInt64Max)) return std::nullopt;
    return static_cast<int64_t>(bits);
  }
  int64_t value = 0;
  if (!absl::SimpleAtoi(text, &value)) return std::nullopt;
  return value;
}

}  // namespace

absl::StatusOr<int64_t> ParseInteger(const Property& property, Dialect dialect, int64_t low, int64_t high) {
  const std::optional<int64_t> value = ToInteger(property.value, dialect);
  if (!value) return InvalidProperty(property, "must be an integer");
  if (*value < low || *value > high) {
    return InvalidProperty(property, absl::StrCat("must be between ", low, " and ", high));
  }
  return *value;
}

absl::StatusOr<bool> ParseBoolean(const Property& property, Dialect dialect) {
  const std::string value = absl::AsciiStrToLower(property.value);
  const bool accepts_yes_and_no = dialect == Dialect::kZooKeeper;
  if (value == "true" || (accepts_yes_and_no && value == "yes")) return true;
  if (value == "false" || (accepts_yes_and_no && value == "no")) return false;
  return InvalidProperty(property, "must be true or false");
}

Setter IntegerWith(int64_t low, int64_t high, std::function<void(int64_t)> store) {
  SYNOD_CHECK_LE(low, high);
  return [low, high, store = std::move(store)](const Property& property, Dialect dialect) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(const int64_t value, ParseInteger(property, dialect, low, high));
    store(value);
    return absl::OkStatus();
  };
}

Setter Duration(absl::Duration* target, absl::Duration unit, int64_t low, int64_t high) {
  return IntegerWith(low, high, [=](int64_t value) { *target = value * unit; });
}

Setter Millis(absl::Duration* target, int64_t low, int64_t high) {
  return Duration(target, absl::Milliseconds(1), low, high);
}

Setter Text(std::string* target) {
  return [=](const Property& property, Dialect /*dialect*/) {
    if (property.value.empty()) return InvalidProperty(property, "must not be empty");
    *target = property.value;
    return absl::OkStatus();
  };
}

Setter OneOf(std::string* target, std::vector<std::string> choices) {
  SYNOD_CHECK(choices.size() >= 2);
  return [target, choices = std::move(choices)](const Property& property, Dialect /*dialect*/) {
    if (std::find(choices.begin(), choices.end(), property.value) == choices.end()) {
      const std::string all_but_last = absl::StrJoin(choices.begin(), choices.end() - 1, ", ");
      return InvalidProperty(property, absl::StrCat("must be ", all_but_last, " or ", choices.back()));
    }
    *target = property.value;
    return absl::OkStatus();
  };
}

Setter LogLevelName(std::string* target) { return OneOf(target, {"trace", "debug", "info", "warn", "error"}); }

Setter LogFormatName(std::string* target) { return OneOf(target, {"text", "json"}); }

}  // namespace synod::runtime
