// synod.v1.Ensemble on gRPC's callback API.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <string>

#include "coordinator/server/frontdoor/grpc/authorizer.h"
#include "coordinator/server/frontdoor/grpc/grpc_server.h"
#include "synod/v1/ensemble.grpc.pb.h"

namespace synod::frontdoor {

class EnsembleService final : public v1::Ensemble::CallbackService {
 public:
  EnsembleService(Executor* loop, service::Service* service, std::function<ProcessInfo()> process, std::string address,
                  Authorizer* authorizer);

  grpc::ServerUnaryReactor* Status(grpc::CallbackServerContext* context, const v1::StatusRequest* request,
                                   v1::StatusReply* reply) override;
  grpc::ServerUnaryReactor* Members(grpc::CallbackServerContext* context, const v1::MembersRequest* request,
                                    v1::MembersReply* reply) override;
  grpc::ServerUnaryReactor* Reconfigure(grpc::CallbackServerContext* context, const v1::ReconfigureRequest* request,
                                        v1::ReconfigureReply* reply) override;
  grpc::ServerUnaryReactor* Transfer(grpc::CallbackServerContext* context, const v1::TransferRequest* request,
                                     v1::TransferReply* reply) override;
  grpc::ServerUnaryReactor* Snapshot(grpc::CallbackServerContext* context, const v1::SnapshotRequest* request,
                                     v1::SnapshotReply* reply) override;
  grpc::ServerUnaryReactor* Digest(grpc::CallbackServerContext* context, const v1::DigestRequest* request,
                                   v1::DigestReply* reply) override;

 private:
  // True: the policy denies the call, and `reactor` was finished.
  bool Denied(const std::string& method, const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
              const grpc::CallbackServerContext& context, grpc::ServerUnaryReactor* reactor,
              access::IdentitySet* proved = nullptr);

  Executor* const loop_;
  service::Service* const service_;  // on the loop
  const std::function<ProcessInfo()> process_;
  const std::string address_;
  Authorizer* const authorizer_;
};

}  // namespace synod::frontdoor
