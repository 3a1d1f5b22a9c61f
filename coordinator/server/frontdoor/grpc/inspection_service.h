// synod.v1.Inspection on gRPC's callback API.
#pragma once

#include <grpcpp/grpcpp.h>

#include "coordinator/base/executor.h"
#include "coordinator/server/frontdoor/grpc/authorizer.h"
#include "coordinator/server/inspect/inspector.h"
#include "synod/v1/inspection.grpc.pb.h"

namespace synod::frontdoor {

class InspectionService final : public v1::Inspection::CallbackService {
 public:
  InspectionService(Executor* loop, inspect::Inspector* inspector, Authorizer* authorizer)
      : loop_(loop), inspector_(inspector), authorizer_(authorizer) {}

  grpc::ServerUnaryReactor* Overview(grpc::CallbackServerContext* context, const v1::OverviewRequest* request,
                                     v1::OverviewReply* reply) override;
  grpc::ServerUnaryReactor* Load(grpc::CallbackServerContext* context, const v1::LoadRequest* request,
                                 v1::LoadReply* reply) override;
  grpc::ServerUnaryReactor* Subtrees(grpc::CallbackServerContext* context, const v1::SubtreesRequest* request,
                                     v1::SubtreesReply* reply) override;
  grpc::ServerUnaryReactor* Slow(grpc::CallbackServerContext* context, const v1::SlowRequest* request,
                                 v1::SlowReply* reply) override;
  grpc::ServerUnaryReactor* ListSessions(grpc::CallbackServerContext* context, const v1::ListSessionsRequest* request,
                                         v1::ListSessionsReply* reply) override;
  grpc::ServerUnaryReactor* GetSession(grpc::CallbackServerContext* context, const v1::GetSessionRequest* request,
                                       v1::GetSessionReply* reply) override;
  grpc::ServerUnaryReactor* ExpireSession(grpc::CallbackServerContext* context, const v1::ExpireSessionRequest* request,
                                          v1::ExpireSessionReply* reply) override;
  grpc::ServerUnaryReactor* ListLimits(grpc::CallbackServerContext* context, const v1::ListLimitsRequest* request,
                                       v1::ListLimitsReply* reply) override;
  grpc::ServerUnaryReactor* SetLimits(grpc::CallbackServerContext* context, const v1::SetLimitsRequest* request,
                                      v1::SetLimitsReply* reply) override;

 private:
  // Checks the access policy, runs `start(caller, done)` on the loop, and finishes the call with its result.
  template <typename Request, typename Reply, typename Start>
  grpc::ServerUnaryReactor* Serve(const char* method, grpc::CallbackServerContext* context, const Request* request,
                                  Reply* reply, Start start);

  Executor* const loop_;
  inspect::Inspector* const inspector_;  // on the loop
  Authorizer* const authorizer_;
};

}  // namespace synod::frontdoor
