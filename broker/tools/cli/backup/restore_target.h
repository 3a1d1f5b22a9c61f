// The requests with which a restore creates a topic and fills it (P5).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/backup/restore.h"
#include "broker/tools/cli/backup/restore_plan.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

// It takes only restored batches until its znode among the linked topics is deleted.
absl::Status CreateRestoredTopic(BrokerConnections& brokers, const RestoredTopic& topic, bool validate_only);

// A topic_backup::Target. It outlasts elections for as long as `brokers` retries. `brokers` has the topic's metadata.
absl::StatusOr<std::vector<int64_t>> AppendToRestoredTopic(BrokerConnections& brokers, const std::string& topic,
                                                           const std::vector<topic_backup::Append>& appends);

}  // namespace synod::cli
