// synod.v1.Migration on gRPC's callback API.
#pragma once

#include <grpcpp/grpcpp.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/executor.h"
#include "coordinator/server/frontdoor/grpc/authorizer.h"
#include "coordinator/server/service/service.h"
#include "synod/v1/migration.grpc.pb.h"

namespace synod::frontdoor {

class MigrationService final : public v1::Migration::CallbackService {
 public:
  MigrationService(Executor* loop, service::Service* service, Authorizer* authorizer,
                   std::vector<std::string> acl_schemes)
      : loop_(loop), service_(service), authorizer_(authorizer), acl_schemes_(std::move(acl_schemes)) {}

  grpc::ServerUnaryReactor* Begin(grpc::CallbackServerContext* context, const v1::BeginMirrorRequest* request,
                                  v1::MirrorState* reply) override;
  grpc::ServerUnaryReactor* Apply(grpc::CallbackServerContext* context, const v1::MirrorBatch* request,
                                  v1::MirrorState* reply) override;
  grpc::ServerUnaryReactor* Finish(grpc::CallbackServerContext* context, const v1::FinishMirrorRequest* request,
                                   v1::MirrorState* reply) override;
  grpc::ServerUnaryReactor* Describe(grpc::CallbackServerContext* context, const v1::DescribeMirrorRequest* request,
                                     v1::DescribeMirrorReply* reply) override;

 private:
  // The audit record of the call. nullopt: the policy denies the call, and it was finished.
  std::optional<audit::Record> Admit(const std::string& method,
                                     const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
                                     grpc::CallbackServerContext* context, grpc::ServerUnaryReactor* reactor);
  // Logs `operation` and finishes the call. With a null `sink`, nothing is audited.
  void Submit(statemachine::Operation operation, audit::Sink* sink, audit::Record record,
              grpc::ServerUnaryReactor* reactor, v1::MirrorState* reply);

  Executor* const loop_;
  service::Service* const service_;  // on the loop
  Authorizer* const authorizer_;
  const std::vector<std::string> acl_schemes_;
};

}  // namespace synod::frontdoor
