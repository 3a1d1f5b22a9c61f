// synod.v1.Backup on gRPC's callback API.
#pragma once

#include <grpcpp/grpcpp.h>

#include <set>
#include <string>
#include <utility>

#include "coordinator/server/backup/source.h"
#include "coordinator/server/frontdoor/grpc/admin_audit.h"
#include "coordinator/server/frontdoor/grpc/authorizer.h"
#include "synod/v1/backup.grpc.pb.h"

namespace synod::frontdoor {

class BackupService final : public v1::Backup::CallbackService {
 public:
  BackupService(Executor* loop, backup::Source* source, Authorizer* authorizer)
      : loop_(loop), source_(source), authorizer_(authorizer) {}

  grpc::ServerUnaryReactor* Begin(grpc::CallbackServerContext* context, const v1::BeginBackupRequest* request,
                                  v1::BeginBackupReply* reply) override;
  grpc::ServerUnaryReactor* ReadChunk(grpc::CallbackServerContext* context, const v1::ReadBackupChunkRequest* request,
                                      v1::ReadBackupChunkReply* reply) override;
  grpc::ServerUnaryReactor* Finish(grpc::CallbackServerContext* context, const v1::FinishBackupRequest* request,
                                   v1::FinishBackupReply* reply) override;
  grpc::ServerUnaryReactor* ReadLog(grpc::CallbackServerContext* context, const v1::ReadLogRequest* request,
                                    v1::ReadLogReply* reply) override;

 private:
  // Posts `handle` to the loop if the policy allows the call; otherwise finishes the call.
  grpc::ServerUnaryReactor* Dispatch(const std::string& method,
                                     const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
                                     grpc::CallbackServerContext* context,
                                     absl::AnyInvocable<void(FinishAudited)> handle, uint64_t archiver = 0);

  Executor* const loop_;
  backup::Source* const source_;  // on the loop
  Authorizer* const authorizer_;
  std::set<std::pair<uint64_t, access::IdentitySet>> audited_archivers_;  // the loop only
};

}  // namespace synod::frontdoor
