// synod.v1.Coordination: Call and Watch on gRPC's callback API. Session calls are accepted by SessionThread.
#pragma once

#include "coordinator/server/frontdoor/grpc/session_stream.h"

namespace synod::frontdoor {

class CoordinationService final
    : public v1::Coordination::WithAsyncMethod_Session<v1::Coordination::WithCallbackMethod_Call<
          v1::Coordination::WithCallbackMethod_Watch<v1::Coordination::Service>>> {
 public:
  explicit CoordinationService(const StreamEnvironment* environment) : env_(environment) {}
  grpc::ServerUnaryReactor* Call(grpc::CallbackServerContext* context, const v1::CallRequest* request,
                                 v1::CallReply* reply) override;
  grpc::ServerWriteReactor<v1::WatchResponse>* Watch(grpc::CallbackServerContext* context,
                                                     const v1::WatchRequest* request) override;

 private:
  const StreamEnvironment* const env_;
};

}  // namespace synod::frontdoor
