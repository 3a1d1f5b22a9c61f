// Units in the value of a topic's or broker's setting on a command line, such as retention.ms=7d.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace synod::broker {

enum class SettingUnit { kNone, kMilliseconds, kBytes, kBytesPerSecond };

// As its name says.
SettingUnit UnitOfSetting(std::string_view name);
// The plain number that Kafka's settings take, or `value` itself if it has no unit. InvalidArgument: a wrong unit.
absl::StatusOr<std::string> WithoutUnit(const std::string& name, const std::string& value);

}  // namespace synod::broker
