// What the loads that use the brokers share.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "broker/tools/cli/kafka_client.h"
#include "tests/chaos/campaign/load.h"

namespace synod::testing {

inline constexpr int kPartitions = 6;  // of each topic

std::unique_ptr<cli::KafkaClient> KafkaOf(rd_kafka_type_t type, const LoadOptions& load,
                                          cli::KafkaOptions options = {});
// Waits until the brokers accept the topic.
absl::Status CreateLoadTopic(const LoadOptions& load, const std::string& topic);

}  // namespace synod::testing
