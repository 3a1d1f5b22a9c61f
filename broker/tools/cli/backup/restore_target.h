// The requests with which a restore creates its topics and fills them (P5).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/backup/restore.h"
#include "broker/tools/cli/backup/restore_plan.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

// Both concern those of `topics` that are new. Such a topic takes only restored batches until its znode among the
// linked topics is deleted. The first creates nothing, and returns the controller's answers by name.
absl::StatusOr<std::map<std::string, kafka::Outcome>> ValidateRestoredTopics(BrokerConnections& brokers,
                                                                             const std::vector<RestoredTopic>& topics);
absl::Status CreateRestoredTopics(BrokerConnections& brokers, const std::vector<RestoredTopic>& topics);

// A topic_backup::Target. It outlasts elections for as long as `brokers` retries. `brokers` has the topics' metadata.
absl::StatusOr<std::vector<int64_t>> AppendToRestoredTopics(BrokerConnections& brokers,
                                                            const std::vector<std::string>& topics,
                                                            const std::vector<topic_backup::Append>& appends);

}  // namespace synod::cli
