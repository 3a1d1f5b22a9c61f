// The partitions that arguments of the form TOPIC or TOPIC:0,2 name.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

// Sorted. FailedPrecondition: one does not exist.
absl::StatusOr<std::vector<TopicPartition>> NamedPartitions(BrokerConnections& brokers,
                                                            const std::vector<std::string>& texts);

// The usage error; empty if there is none.
std::string MalformedChoice(const std::vector<std::string>& texts);

}  // namespace synod::cli
