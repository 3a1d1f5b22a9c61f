// OffsetCommit, OffsetFetch and OffsetDelete (specification, sections 7.9, 7.10 and 16.6).
#pragma once

#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. Both outlive it.
class GroupOffsets {
 public:
  GroupOffsets(const cluster::ClusterImage* image, group::GroupCoordinator* coordinator)
      : image_(image), coordinator_(coordinator) {}

  // Answered when the offsets are durable. Takes the strings of the request: there may be 20,000 of them a second.
  void Commit(const RequestInfo& info, protocol::OffsetCommitRequest& request,
              Respond<protocol::OffsetCommitResponse> respond);
  void Fetch(const RequestInfo& info, const protocol::OffsetFetchRequest& request,
             Respond<protocol::OffsetFetchResponse> respond);
  void Delete(const RequestInfo& info, const protocol::OffsetDeleteRequest& request,
              Respond<protocol::OffsetDeleteResponse> respond);

 private:
  // Version 8 and later: several groups in one request.
  void FetchGroups(const protocol::OffsetFetchRequest& request, bool by_id,
                   Respond<protocol::OffsetFetchResponse> respond);

  const cluster::ClusterImage* const image_;
  group::GroupCoordinator* const coordinator_;
};

}  // namespace synod::broker::handlers
