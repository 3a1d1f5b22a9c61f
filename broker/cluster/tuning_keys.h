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

// Why a dynamic value of one of them, or of a topic setting or its broker key, has no effect. Empty: it has one.
std::string WhyWithoutEffect(const std::string& key);
// In DescribeConfigs, the documentation of a value without effect is this, the reason and a full stop.
inline constexpr char kNoEffectPrefix[] = "No effect: ";

// `key` must be one of them. nullopt: the value is valid.
std::optional<std::string> ProblemOfTuningValue(const std::string& key, const std::string& value);

}  // namespace synod::broker::cluster
