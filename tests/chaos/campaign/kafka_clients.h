// What the loads that use the brokers share.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/cli/kafka_client.h"
#include "tests/chaos/campaign/load.h"

namespace synod::testing {

inline constexpr int kPartitions = 6;  // of each topic
inline constexpr absl::Duration kKafkaTimeout = absl::Seconds(10);

std::unique_ptr<cli::KafkaClient> KafkaOf(rd_kafka_type_t type, const LoadOptions& load, cli::KafkaOptions options = {},
                                          absl::Duration timeout = kKafkaTimeout);
// Makes the client fetch the metadata of `topic` now.
absl::Status FetchMetadata(const cli::KafkaClient& client, const std::string& topic, absl::Duration timeout);
// Of all partitions of `topic`, at the client's isolation level.
absl::StatusOr<cli::Offsets> EndOffsets(const cli::KafkaClient& client, const std::string& topic);
// Waits until the brokers accept the topic.
absl::Status CreateLoadTopic(const LoadOptions& load, const std::string& topic);

}  // namespace synod::testing
