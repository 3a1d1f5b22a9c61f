// The requests that create, enlarge and delete a topic. They go to the controller, which waits for at most
// `timeout_ms`.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/client/configs.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

struct NewTopic {
  std::string name;
  int32_t partitions = -1;          // -1: the brokers' default
  int16_t replication_factor = -1;  // -1: the brokers' default
  SettingValues settings;
};

absl::StatusOr<Outcome> CreateTopic(KafkaConnection& controller, const NewTopic& topic, int32_t timeout_ms);
absl::StatusOr<Outcome> CreatePartitions(KafkaConnection& controller, const std::string& topic, int32_t total,
                                         int32_t timeout_ms);
absl::StatusOr<Outcome> DeleteTopic(KafkaConnection& controller, const std::string& topic, int32_t timeout_ms);

}  // namespace synod::kafka
