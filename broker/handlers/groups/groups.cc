#include "broker/handlers/groups/groups.h"

#include <utility>

namespace synod::broker::handlers {
namespace {

template <typename Request, typename Handler>
void ServeBy(Dispatch* dispatch, VersionRange served, VersionRange announced, Handler* handler,
             void (Handler::*method)(const RequestInfo&, Request&,
                                     Respond<typename std::remove_const_t<Request>::Response>)) {
  using Plain = std::remove_const_t<Request>;
  dispatch->Serve<Plain>(
      served, announced,
      [handler, method](const RequestInfo& info, Plain& request, Respond<typename Plain::Response> respond) {
        (handler->*method)(info, request, std::move(respond));
      });
}

}  // namespace

// What is announced is what specification section 5 recommends. A version more is served where it differs in words
// only.
void Groups::Serve(Dispatch* dispatch) {
  ServeBy(dispatch, {0, 5}, {0, 4}, &admin, &GroupAdmin::FindCoordinator);
  ServeBy(dispatch, {0, 9}, {0, 9}, &members, &GroupMembers::Join);
  ServeBy(dispatch, {0, 5}, {0, 5}, &members, &GroupMembers::Sync);
  ServeBy(dispatch, {0, 4}, {0, 4}, &members, &GroupMembers::Heartbeat);
  ServeBy(dispatch, {0, 5}, {0, 5}, &members, &GroupMembers::Leave);
  ServeBy(dispatch, {1, 9}, {1, 8}, &offsets, &GroupOffsets::Commit);
  ServeBy(dispatch, {1, 9}, {1, 8}, &offsets, &GroupOffsets::Fetch);
  ServeBy(dispatch, {0, 0}, {0, 0}, &offsets, &GroupOffsets::Delete);
  ServeBy(dispatch, {0, 5}, {0, 5}, &admin, &GroupAdmin::Describe);
  ServeBy(dispatch, {0, 5}, {0, 4}, &admin, &GroupAdmin::List);
  ServeBy(dispatch, {0, 2}, {0, 2}, &admin, &GroupAdmin::Delete);
}

}  // namespace synod::broker::handlers
