// The thread counts and cleaner settings that a running Kafka broker can change. They are accepted and stored, so that
// scripts which set them keep working, but they have no effect.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/topic_setting_table.h"

namespace synod::broker::cluster {

// nullopt: `key` is not one of them.
std::optional<ConfigType> TuningKeyType(std::string_view key);

// `key` must be one of them. nullopt: the value is valid.
std::optional<std::string> ProblemOfTuningValue(const std::string& key, const std::string& value);

}  // namespace synod::broker::cluster
