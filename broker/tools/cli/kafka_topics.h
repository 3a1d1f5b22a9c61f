// What can be done to topics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "broker/tools/cli/kafka_client.h"

namespace synod::cli {

using TopicSettings = std::map<std::string, std::string>;

struct NewTopic {
  std::string name;
  int partitions = -1;          // -1: as the brokers' files say
  int replication_factor = -1;  // -1: the same
  TopicSettings settings;
};

// AlreadyExists; FailedPrecondition: the brokers refuse the name, a number or a setting, and say why.
absl::Status CreateTopic(KafkaClient& client, const NewTopic& topic);
// NotFound.
absl::Status DeleteTopic(KafkaClient& client, const std::string& name);
// `total` partitions. FailedPrecondition: it has as many or more.
absl::Status AddPartitions(KafkaClient& client, const std::string& name, int total);

struct TopicSetting {
  std::string name, value;
  bool own = false;         // set for this topic; otherwise as for all topics
  bool is_default = false;  // nobody has set it anywhere
};
// All that are in force, by name.
absl::StatusOr<std::vector<TopicSetting>> SettingsOf(KafkaClient& client, const std::string& name);
// The topic's own settings become exactly these.
absl::Status ReplaceSettings(KafkaClient& client, const std::string& name, const TopicSettings& settings);

}  // namespace synod::cli
