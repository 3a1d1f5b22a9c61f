// Kafka's DescribeLogDirs request, which librdkafka does not offer.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

struct LogDirUsage {
  std::map<broker::TopicPartition, int64_t> sizes;  // of each replica, in bytes
  int64_t free_bytes = -1;                          // -1: unknown
};

// FailedPrecondition: the broker refused.
absl::StatusOr<LogDirUsage> DescribeLogDirs(KafkaConnection& connection);

// Asks the broker at host:port. `timeout` limits each step: connecting, sending and every read. Unavailable on any
// failure.
absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, const KafkaSecurity& security,
                                            absl::Duration timeout);

}  // namespace synod::kafka
