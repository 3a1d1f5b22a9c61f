#include "broker/tools/client/partitions.h"

#include "broker/tools/client/call.h"

namespace synod::kafka {

absl::StatusOr<PartitionOutcomes> DeleteRecords(KafkaConnection& leader,
                                                const std::map<broker::TopicPartition, int64_t>& offsets,
                                                int32_t timeout_ms) {
  broker::protocol::DeleteRecordsRequest request;
  request.timeout_ms = timeout_ms;
  PartitionOutcomes outcomes;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != partition.topic)
      request.topics.push_back({partition.topic, {}});
    request.topics.back().partitions.push_back({partition.partition, offset});
    outcomes[partition] = {Code(broker::ErrorCode::kUnknownServerError), "the broker's response left it out"};
  }
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(leader, request));
  for (const auto& topic : response.topics) {
    for (const auto& result : topic.partitions) {
      Outcome& outcome = outcomes[{topic.name, result.partition_index}] = {result.error_code};
      // This response has no messages.
      if (result.error_code == Code(broker::ErrorCode::kPolicyViolation))
        outcome.message =
            "records can be deleted only if cleanup.policy includes delete, and the topic follows no link";
      if (result.error_code == Code(broker::ErrorCode::kOffsetOutOfRange))
        outcome.message = "the offset is past the end of the partition";
    }
  }
  return outcomes;
}

absl::StatusOr<PartitionOutcomes> ElectLeaders(KafkaConnection& controller, Election election,
                                               const std::optional<std::vector<broker::TopicPartition>>& partitions,
                                               int32_t timeout_ms) {
  broker::protocol::ElectLeadersRequest request;
  request.election_type = static_cast<int8_t>(election);
  request.timeout_ms = timeout_ms;
  if (partitions.has_value()) {
    auto& topics = request.topic_partitions.emplace();
    for (const auto& [topic, index] : *partitions) {
      if (topics.empty() || topics.back().topic != topic) topics.push_back({topic, {}});
      topics.back().partitions.push_back(index);
    }
  }
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(controller, request));
  PartitionOutcomes outcomes;
  if (response.error_code != 0) return PartitionOutcomes{{{}, {response.error_code}}};
  for (const auto& topic : response.replica_election_results) {
    for (const auto& result : topic.partition_result) {
      if (result.error_code == Code(broker::ErrorCode::kElectionNotNeeded)) continue;
      outcomes[{topic.topic, result.partition_id}] = {result.error_code, result.error_message.value_or("")};
    }
  }
  return outcomes;
}

}  // namespace synod::kafka
