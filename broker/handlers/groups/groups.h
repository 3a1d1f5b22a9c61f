// All requests about consumer groups of one broker.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/groups/consumer_groups.h"
#include "broker/handlers/groups/group_admin.h"
#include "broker/handlers/groups/group_members.h"
#include "broker/handlers/groups/group_offsets.h"

namespace synod::broker::handlers {

// Loop thread only. What the constructor takes outlives it.
class Groups {
 public:
  Groups(const cluster::ClusterImage* image, group::GroupCoordinator* coordinator)
      : members(coordinator), offsets(image, coordinator), admin(image, coordinator), consumers(coordinator) {}
  Groups(const Groups&) = delete;

  // Puts all of this into the table of handlers, which must not outlive it.
  void Serve(Dispatch* dispatch);

  GroupMembers members;
  GroupOffsets offsets;
  GroupAdmin admin;
  ConsumerGroups consumers;
};

}  // namespace synod::broker::handlers
