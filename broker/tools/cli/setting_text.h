// The settings of topics and brokers as people type and read them: with units, where Kafka has only numbers. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/client/configs.h"

namespace synod::cli {

// Of --config NAME=VALUE, any number of them. "7d" and "10G" become numbers if the name says that the setting is in
// milliseconds or bytes. InvalidArgument: one has no =, or has a wrong unit.
absl::StatusOr<kafka::SettingValues> ParseSettings(const std::vector<std::string>& texts);
// The topic's own settings after `set` and `removed` have been done to `present`.
kafka::SettingValues Changed(const kafka::Settings& present, const kafka::SettingValues& set,
                             const std::vector<std::string>& removed);
// A line for each bare number among `texts` that reads differently with a unit: "retention.ms=2592000 is 43m12s".
std::vector<std::string> BareNumbersExplained(const std::vector<std::string>& texts);

// "604800000 (7d)", "1073741824 (1.0 GiB)", or only the value.
std::string SettingText(const std::string& name, const std::string& value);
// The same, or "9 (no effect)".
std::string DescribedSettingText(const std::string& name, const kafka::Setting& setting);

}  // namespace synod::cli
