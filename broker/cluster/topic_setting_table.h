// Kafka's topic settings, one row each: what they are called, what they may be, what they do here. docs/topics.md and
// docs/reference/topics.md have the same table for users.
#pragma once

#include <cstdint>
#include <limits>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::cluster {

// The numbers are those of DescribeConfigs.
enum class ConfigType : int8_t {
  kBoolean = 1,
  kString = 2,
  kInt = 3,
  kShort = 4,
  kLong = 5,
  kDouble = 6,
  kList = 7,
};

// What becomes of a value.
enum class SettingEffect : uint8_t {
  kActs,       // it does what Kafka says
  kNone,       // accepted because tools send it; changes nothing, and the broker's log says so with `reason`
  kFixed,      // only the default is accepted; for anything else `reason` is the answer
  kBrokerOnly  // acts, but belongs to brokers: no topic has it
};

// Where the number goes that a value is.
using SettingField = std::variant<std::monostate, int64_t TopicSettings::*, int32_t TopicSettings::*,
                                  double TopicSettings::*, bool TopicSettings::*>;

struct TopicSetting {
  absl::string_view name;  // "retention.ms"
  ConfigType type = ConfigType::kLong;
  absl::string_view default_value;  // as text
  absl::string_view broker_key;  // "log.retention.ms": what a broker's configuration calls the default for all topics
  absl::string_view documentation;  // a sentence for tools
  SettingField field;
  double min = 0;  // of numbers
  double max = std::numeric_limits<double>::max();
  std::vector<absl::string_view> choices;  // the values allowed; empty: any
  SettingEffect effect = SettingEffect::kActs;
  absl::string_view reason;  // with kNone and kFixed, for people
};

// In the order of the names.
const std::vector<TopicSetting>& TopicSettingTable();
// Null: there is none of that name.
const TopicSetting* FindTopicSetting(absl::string_view name);
const TopicSetting* FindTopicSettingOfBroker(absl::string_view broker_key);

}  // namespace synod::broker::cluster
