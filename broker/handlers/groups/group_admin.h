// FindCoordinator, DescribeGroups, ListGroups and DeleteGroups (specification, sections 7.6 and 7.10).
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/newer_leaders.h"
#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Read, Delete, Describe, DescribeConfigs and AlterConfigs, as bits by Kafka's numbers of operations. The authorizer
// removes those that are denied.
inline constexpr int32_t kGroupOperations = 1 << 3 | 1 << 6 | 1 << 8 | 1 << 10 | 1 << 11;

// Loop thread only. Both outlive it.
class GroupAdmin {
 public:
  GroupAdmin(const cluster::ClusterImage* image, group::GroupCoordinator* coordinator)
      : image_(image), coordinator_(coordinator) {}

  // `newer` outlives this object.
  void SetNewerLeaders(const cluster::NewerLeaders* newer) { newer_ = newer; }

  // Any broker tells who coordinates a group, with his address on the listener by which the client came.
  void FindCoordinator(const RequestInfo& info, const protocol::FindCoordinatorRequest& request,
                       Respond<protocol::FindCoordinatorResponse> respond);
  void Describe(const RequestInfo& info, const protocol::DescribeGroupsRequest& request,
                Respond<protocol::DescribeGroupsResponse> respond);
  // Only those that this broker coordinates: tools ask all brokers.
  void List(const RequestInfo& info, const protocol::ListGroupsRequest& request,
            Respond<protocol::ListGroupsResponse> respond);
  void Delete(const RequestInfo& info, const protocol::DeleteGroupsRequest& request,
              Respond<protocol::DeleteGroupsResponse> respond);

 private:
  const cluster::ClusterImage* const image_;
  group::GroupCoordinator* const coordinator_;
  const cluster::NewerLeaders* newer_ = nullptr;
};

}  // namespace synod::broker::handlers
