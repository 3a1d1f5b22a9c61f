// ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848).
#pragma once

#include <string>
#include <vector>

#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. The coordinator outlives it.
class ConsumerGroups {
 public:
  explicit ConsumerGroups(group::GroupCoordinator* coordinator) : coordinator_(coordinator) {}

  void Heartbeat(const RequestInfo& info, const protocol::ConsumerGroupHeartbeatRequest& request,
                 Respond<protocol::ConsumerGroupHeartbeatResponse> respond);
  void Describe(const RequestInfo& info, const protocol::ConsumerGroupDescribeRequest& request,
                Respond<protocol::ConsumerGroupDescribeResponse> respond);

 private:
  group::GroupCoordinator* const coordinator_;
};

// Of a consumer group or a share group.
template <typename Response>
Response HeartbeatResponse(const group::HeartbeatAnswer& answer) {
  Response response;
  response.error_code = Code(answer.error);
  if (!answer.message.empty()) response.error_message = answer.message;
  if (!answer.member_id.empty()) response.member_id = answer.member_id;
  response.member_epoch = answer.epoch;
  response.heartbeat_interval_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(answer.interval));
  if (!answer.assignment) return response;
  response.assignment = typename Response::Assignment();
  auto& topics = response.assignment->topic_partitions;
  for (const group::PartitionId& one : *answer.assignment) {
    if (topics.empty() || topics.back().topic_id != one.topic) topics.push_back({one.topic});
    topics.back().partitions.push_back(one.partition);
  }
  return response;
}

// Whether the client may describe all topics in the group's assignments (G8).
bool MaySeeTopics(const group::ConsumerGroup& group, const RequestInfo& info);

// The groups to describe, in order, and each at most twice: a small request must not multiply a large answer.
std::vector<std::string> LimitRepeats(const std::vector<std::string>& names);

}  // namespace synod::broker::handlers
