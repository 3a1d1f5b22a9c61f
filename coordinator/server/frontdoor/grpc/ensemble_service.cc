#include "coordinator/server/frontdoor/grpc/ensemble_service.h"

#include <utility>
#include <vector>

#include "coordinator/base/server_number.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/server/frontdoor/grpc/admin_audit.h"
#include "coordinator/server/frontdoor/grpc/convert.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "coordinator/server/service/admin/audit_records.h"

namespace synod::frontdoor {

EnsembleService::EnsembleService(Executor* loop, service::Service* service, std::function<ProcessInfo()> process,
                                 std::string address, Authorizer* authorizer)
    : loop_(loop),
      service_(service),
      process_(std::move(process)),
      address_(std::move(address)),
      authorizer_(authorizer) {}

bool EnsembleService::Denied(const std::string& method,
                             const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
                             const grpc::CallbackServerContext& context, grpc::ServerUnaryReactor* reactor,
                             access::IdentitySet* proved) {
  const GrpcCaller caller = authorizer_->CallerOf(context.peer());
  std::vector<service::Credential> credentials = caller.credentials;
  for (const v1::OperatorCredential& one : presented) credentials.push_back({one.scheme(), one.credential()});
  const grpc::Status status =
      authorizer_->CheckMethod("synod.v1.Ensemble." + method, credentials, caller.address, proved);
  if (!status.ok()) reactor->Finish(status);
  return !status.ok();
}

grpc::ServerUnaryReactor* EnsembleService::Status(grpc::CallbackServerContext* context,
                                                  const v1::StatusRequest* request, v1::StatusReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (Denied("Status", request->credentials(), *context, reactor)) return reactor;
  ProcessInfo process = process_();
  reply->set_version(process.version);
  reply->set_storage_id(Hex(process.storage.value()));
  reply->set_uptime_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(process.uptime)));
  reply->set_time_ms(SystemClock().WallMillis());
  reply->set_cpu_us(process.cpu_us);
  reply->set_resident_bytes(process.resident_bytes);
  reply->set_grpc_address(address_);
  loop_->Post([this, reactor, reply] {
    const service::ServerStatus status = service_->Status();
    ToProto(status, reply);
    reply->set_removed(status.removed);
    reply->set_pending_servers(status.pending_servers);
    reply->set_membership_changing(status.roster_changing);
    reactor->Finish(grpc::Status::OK);
  });
  return reactor;
}

grpc::ServerUnaryReactor* EnsembleService::Transfer(grpc::CallbackServerContext* context,
                                                    const v1::TransferRequest* request, v1::TransferReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  access::IdentitySet caller;
  if (Denied("Transfer", request->credentials(), *context, reactor, &caller)) return reactor;
  audit::Record record = service::AuditRecord("synod.v1.Ensemble.Transfer", audit::Result::kInvoked, caller);
  const ServerId target(request->target());
  if (target != ServerId(0)) record.resource = "server " + std::to_string(ServerNumber(target));
  const auto start = [this, reply, target](const FinishAudited& finish) {
    service_->TransferLeadership(target, [finish, reply](absl::StatusOr<ServerId> leader) {
      if (leader.ok()) reply->set_leader_id(ServerNumber(*leader));
      finish(leader.status());
    });
  };
  loop_->Post([this, record, reactor, start] { StartAudited(authorizer_->audit(), loop_, record, reactor, start); });
  return reactor;
}

grpc::ServerUnaryReactor* EnsembleService::Snapshot(grpc::CallbackServerContext* context,
                                                    const v1::SnapshotRequest* request, v1::SnapshotReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  access::IdentitySet caller;
  if (Denied("Snapshot", request->credentials(), *context, reactor, &caller)) return reactor;
  const audit::Record record = service::AuditRecord("synod.v1.Ensemble.Snapshot", audit::Result::kInvoked, caller);
  const auto start = [this, reply](const FinishAudited& finish) {
    service_->TakeSnapshot([finish, reply](absl::StatusOr<service::Service::SnapshotDone> done) {
      if (done.ok()) {
        reply->set_index(done->index.value());
        reply->set_records_written(done->records_written);
        reply->set_elapsed_us(static_cast<uint64_t>(absl::ToInt64Microseconds(done->elapsed)));
      }
      finish(done.status());
    });
  };
  loop_->Post([this, record, reactor, start] { StartAudited(authorizer_->audit(), loop_, record, reactor, start); });
  return reactor;
}

grpc::ServerUnaryReactor* EnsembleService::Digest(grpc::CallbackServerContext* context,
                                                  const v1::DigestRequest* request, v1::DigestReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (Denied("Digest", request->credentials(), *context, reactor)) return reactor;
  loop_->Post([this, reactor, reply] {
    if (const service::ServerStatus status = service_->Status(); status.unloaded)  // D9
      return reactor->Finish(grpc::Status(grpc::StatusCode::UNAVAILABLE, status.refusal));
    service::DigestStatus digest = service_->Digest();
    reply->set_applied_index(digest.applied.value());
    reply->set_zxid(digest.zxid.value());
    reply->set_digest(Hex(digest.digest));
    reply->set_digest_version(digest.digest_version);
    reactor->Finish(grpc::Status::OK);
  });
  return reactor;
}

}  // namespace synod::frontdoor
