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

// Whether the client may describe all topics in the group's assignments (G8).
bool MaySeeTopics(const group::ConsumerGroup& group, const RequestInfo& info);

// The groups to describe, in order, and each at most twice: a small request must not multiply a large answer.
std::vector<std::string> LimitRepeats(const std::vector<std::string>& names);

}  // namespace synod::broker::handlers
