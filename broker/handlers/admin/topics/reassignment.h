// AlterPartitionReassignments and ListPartitionReassignments: replicas that move to other brokers while the partition
// is used.
#pragma once

#include <memory>
#include <vector>

#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Replicas of a partition that is to have `target`: all that it has until the new ones have caught up. Errors:
// INVALID_REPLICA_ASSIGNMENT.
EntryResult BeginReassignment(const cluster::ClusterImage& image, const std::vector<BrokerId>& target,
                              cluster::PartitionInfo* partition);
// Back to the replicas from before. NO_REASSIGNMENT_IN_PROGRESS.
EntryResult CancelReassignment(cluster::PartitionInfo* partition);

// Loop thread only. An answer says that the move has begun, not that it is over: ListPartitionReassignments shows what
// goes on.
class Reassignments {
 public:
  explicit Reassignments(const AdminParts& parts) : parts_(parts) {}

  void Alter(const RequestInfo& info, const protocol::AlterPartitionReassignmentsRequest& request,
             Respond<protocol::AlterPartitionReassignmentsResponse> respond);
  void List(const RequestInfo& info, const protocol::ListPartitionReassignmentsRequest& request,
            Respond<protocol::ListPartitionReassignmentsResponse> respond);

 private:
  const AdminParts parts_;
};

}  // namespace synod::broker::handlers
