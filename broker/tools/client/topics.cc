#include "broker/tools/client/topics.h"

#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {

absl::StatusOr<Outcome> CreateTopic(KafkaConnection& controller, const NewTopic& topic, int32_t timeout_ms) {
  broker::protocol::CreateTopicsRequest request;
  request.timeout_ms = timeout_ms;
  request.topics.push_back({topic.name, topic.partitions, topic.replication_factor, {}, {}});
  for (const auto& [key, value] : topic.settings) request.topics[0].configs.push_back({key, value});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(controller, request));
  return OnlyOutcome(response.topics);
}

absl::StatusOr<Outcome> CreatePartitions(KafkaConnection& controller, const std::string& topic, int32_t total,
                                         int32_t timeout_ms) {
  broker::protocol::CreatePartitionsRequest request;
  request.timeout_ms = timeout_ms;
  request.topics.push_back({topic, total, std::nullopt});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(controller, request));
  return OnlyOutcome(response.results);
}

absl::StatusOr<Outcome> DeleteTopic(KafkaConnection& controller, const std::string& topic, int32_t timeout_ms) {
  broker::protocol::DeleteTopicsRequest request;
  request.timeout_ms = timeout_ms;
  request.topic_names = {topic};
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(controller, request));
  return OnlyOutcome(response.responses);
}

}  // namespace synod::kafka
