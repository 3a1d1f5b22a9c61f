// The requests that delete the oldest records of partitions, and elect their leaders.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

using PartitionOutcomes = std::map<broker::TopicPartition, Outcome>;

// Deletes the records before these offsets.
absl::StatusOr<PartitionOutcomes> DeleteRecords(KafkaConnection& leader,
                                                const std::map<broker::TopicPartition, int64_t>& offsets,
                                                int32_t timeout_ms);

// The numbers are those of the protocol.
enum class Election : int8_t { kPreferred, kUnclean };

// `partitions` are sorted; nullopt stands for all. The result leaves out those that needed no election. An error of
// the whole request is under a partition without a topic.
absl::StatusOr<PartitionOutcomes> ElectLeaders(KafkaConnection& controller, Election election,
                                               const std::optional<std::vector<broker::TopicPartition>>& partitions,
                                               int32_t timeout_ms);

}  // namespace synod::kafka
