#include "broker/handlers/groups/groups.h"

#include <utility>

namespace synod::broker::handlers {
namespace {

template <typename Request, typename Handler>
void ServeBy(Dispatch* dispatch, Handler* handler,
             void (Handler::*method)(const RequestInfo&, Request&,
                                     Respond<typename std::remove_const_t<Request>::Response>)) {
  using Plain = std::remove_const_t<Request>;
  dispatch->Serve<Plain>(
      {Plain::kMinVersion, Plain::kMaxVersion},
      [handler, method](const RequestInfo& info, Plain& request, Respond<typename Plain::Response> respond) {
        (handler->*method)(info, request, std::move(respond));
      });
}

}  // namespace

void Groups::Serve(Dispatch* dispatch) {
  ServeBy(dispatch, &admin, &GroupAdmin::FindCoordinator);
  ServeBy(dispatch, &members, &GroupMembers::Join);
  ServeBy(dispatch, &members, &GroupMembers::Sync);
  ServeBy(dispatch, &members, &GroupMembers::Heartbeat);
  ServeBy(dispatch, &members, &GroupMembers::Leave);
  ServeBy(dispatch, &offsets, &GroupOffsets::Commit);
  ServeBy(dispatch, &offsets, &GroupOffsets::Fetch);
  ServeBy(dispatch, &offsets, &GroupOffsets::Delete);
  ServeBy(dispatch, &admin, &GroupAdmin::Describe);
  ServeBy(dispatch, &admin, &GroupAdmin::List);
  ServeBy(dispatch, &admin, &GroupAdmin::Delete);
  ServeBy(dispatch, &consumers, &ConsumerGroups::Heartbeat);
  ServeBy(dispatch, &consumers, &ConsumerGroups::Describe);
}

}  // namespace synod::broker::handlers
