// JoinGroup, SyncGroup, Heartbeat and LeaveGroup (specification, sections 7.7, 7.8 and 16).
#pragma once

#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. The coordinator outlives it.
class GroupMembers {
 public:
  explicit GroupMembers(group::GroupCoordinator* coordinator) : coordinator_(coordinator) {}

  // Answered when all members have joined, which may take as long as their rebalance timeout.
  void Join(const RequestInfo& info, const protocol::JoinGroupRequest& request,
            Respond<protocol::JoinGroupResponse> respond);
  // Answered when the leader's assignment is stored.
  void Sync(const RequestInfo& info, const protocol::SyncGroupRequest& request,
            Respond<protocol::SyncGroupResponse> respond);
  void Heartbeat(const RequestInfo& info, const protocol::HeartbeatRequest& request,
                 Respond<protocol::HeartbeatResponse> respond);
  void Leave(const RequestInfo& info, const protocol::LeaveGroupRequest& request,
             Respond<protocol::LeaveGroupResponse> respond);

 private:
  group::GroupCoordinator* const coordinator_;
};

}  // namespace synod::broker::handlers
