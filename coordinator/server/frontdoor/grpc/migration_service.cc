#include "coordinator/server/frontdoor/grpc/migration_service.h"

#include <cstdint>

#include "coordinator/server/frontdoor/grpc/admin_audit.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "coordinator/server/service/admin/audit_records.h"

namespace synod::frontdoor {
namespace {

statemachine::MirrorPosition MirrorPositionOf(const v1::MirrorPosition& position) {
  return {Zxid(position.zxid()), position.digest()};
}

statemachine::MirroredZnode MirroredZnodeOf(const v1::MirroredZnode& in) {
  statemachine::MirroredZnode znode;
  znode.path = in.path();
  if (!in.null_data()) znode.data = in.data();
  access::Acl acl;
  for (const v1::MirroredAclEntry& entry : in.acl()) acl.push_back({entry.permissions(), entry.scheme(), entry.id()});
  const bool open = acl.size() == 1 && acl.front() == access::AclEntry{access::kAllPermissions, "world", "anyone"};
  if (!open) znode.acl = std::move(acl);
  znode.fields = {.czxid = Zxid(in.czxid()),
                  .mzxid = Zxid(in.mzxid()),
                  .pzxid = Zxid(in.pzxid()),
                  .ctime_ms = in.ctime_ms(),
                  .mtime_ms = in.mtime_ms(),
                  .version = in.version(),
                  .aversion = in.aversion(),
                  .children_created = in.children_created(),
                  .ephemeral_owner = SessionId(in.ephemeral_owner()),
                  .container = in.container(),
                  .ttl_ms = in.ttl_ms()};
  return znode;
}

statemachine::MirrorBatchOp MirrorBatchOf(const v1::MirrorBatch& in) {
  statemachine::MirrorBatchOp batch;
  batch.generation = in.generation();
  batch.sequence = in.sequence();
  for (const v1::MirroredSession& session : in.sessions())
    batch.sessions.push_back({SessionId(session.id()), session.timeout_ms(), session.password()});
  batch.deleted_paths.assign(in.deleted_paths().begin(), in.deleted_paths().end());
  for (const v1::MirroredZnode& znode : in.znodes()) batch.znodes.push_back(MirroredZnodeOf(znode));
  for (const int64_t session : in.deleted_sessions()) batch.deleted_sessions.emplace_back(session);
  if (in.has_position()) batch.position = MirrorPositionOf(in.position());
  batch.finishing = in.finishing();
  return batch;
}

v1::MirrorState::Phase MirrorPhaseOf(service::MigrationPhase phase) {
  switch (phase) {
    case service::MigrationPhase::kNone:
    case service::MigrationPhase::kAwaiting:
      break;
    case service::MigrationPhase::kMirroring:
      return v1::MirrorState::PHASE_MIRRORING;
    case service::MigrationPhase::kFinishing:
      return v1::MirrorState::PHASE_FINISHING;
    case service::MigrationPhase::kFinished:
      return v1::MirrorState::PHASE_FINISHED;
  }
  return v1::MirrorState::PHASE_NONE;
}

void FillMirrorState(const service::MigrationStatus& status, v1::MirrorState* out) {
  out->set_phase(MirrorPhaseOf(status.phase));
  out->set_generation(status.generation);
  out->set_sequence(status.sequence);
  out->set_source(status.source);
  if (!status.zxid) return;
  out->mutable_position()->set_zxid(status.zxid->value());
  out->mutable_position()->set_digest(status.digest);
}

}  // namespace

std::optional<audit::Record> MigrationService::Admit(
    const std::string& method, const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
    grpc::CallbackServerContext* context, grpc::ServerUnaryReactor* reactor) {
  const GrpcCaller caller = authorizer_->CallerOf(context->peer());
  std::vector<service::Credential> credentials = caller.credentials;
  for (const v1::OperatorCredential& one : presented) credentials.push_back({one.scheme(), one.credential()});
  const std::string name = "synod.v1.Migration." + method;
  access::IdentitySet proved;
  const grpc::Status allowed = authorizer_->CheckMethod(name, credentials, caller.address, &proved);
  if (allowed.ok()) return service::AuditRecord(name, audit::Result::kInvoked, proved);
  reactor->Finish(allowed);
  return std::nullopt;
}

void MigrationService::Submit(statemachine::Operation operation, audit::Sink* sink, audit::Record record,
                              grpc::ServerUnaryReactor* reactor, v1::MirrorState* reply) {
  auto start = [this, reply, operation = std::move(operation)](const FinishAudited& finish) mutable {
    service_->Mirror(std::move(operation), [finish, reply](const absl::StatusOr<service::MirrorDescription>& done) {
      if (done.ok()) FillMirrorState(done->migration, reply);
      finish(done.status());
    });
  };
  loop_->Post([this, sink, reactor, record = std::move(record), start = std::move(start)]() mutable {
    StartAudited(sink, loop_, std::move(record), reactor, std::move(start));
  });
}

grpc::ServerUnaryReactor* MigrationService::Begin(grpc::CallbackServerContext* context,
                                                  const v1::BeginMirrorRequest* request, v1::MirrorState* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  std::optional<audit::Record> record = Admit("Begin", request->credentials(), context, reactor);
  if (!record) return reactor;
  record->resource = request->source();
  Submit(statemachine::BeginMirrorOp{request->source(), request->caller()}, authorizer_->audit(), *std::move(record),
         reactor, reply);
  return reactor;
}

// Not audited: the batches belong to the Begin that gave out their generation.
grpc::ServerUnaryReactor* MigrationService::Apply(grpc::CallbackServerContext* context, const v1::MirrorBatch* request,
                                                  v1::MirrorState* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (std::optional<audit::Record> record = Admit("Apply", request->credentials(), context, reactor))
    Submit(MirrorBatchOf(*request), nullptr, *std::move(record), reactor, reply);
  return reactor;
}

grpc::ServerUnaryReactor* MigrationService::Finish(grpc::CallbackServerContext* context,
                                                   const v1::FinishMirrorRequest* request, v1::MirrorState* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  std::optional<audit::Record> record = Admit("Finish", request->credentials(), context, reactor);
  if (!record) return reactor;
  if (!request->has_position()) {
    reactor->Finish({grpc::StatusCode::INVALID_ARGUMENT, "Finish needs the position of the last batch"});
    return reactor;
  }
  record->zxid = request->position().zxid();
  Submit(
      statemachine::FinishMirrorOp{request->generation(), MirrorPositionOf(request->position()), Zxid(request->zxid())},
      authorizer_->audit(), *std::move(record), reactor, reply);
  return reactor;
}

grpc::ServerUnaryReactor* MigrationService::Describe(grpc::CallbackServerContext* context,
                                                     const v1::DescribeMirrorRequest* request,
                                                     v1::DescribeMirrorReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (!Admit("Describe", request->credentials(), context, reactor)) return reactor;
  for (const std::string& scheme : acl_schemes_) reply->add_acl_schemes(scheme);
  loop_->Post([this, reactor, reply] {
    service_->Mirror(std::nullopt, [reactor, reply](const absl::StatusOr<service::MirrorDescription>& read) {
      if (!read.ok()) return reactor->Finish(ToStatus(read.status()));
      FillMirrorState(read->migration, reply->mutable_state());
      reply->set_empty(read->empty);
      reply->set_min_session_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(read->session_timeout_min)));
      reply->set_max_session_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(read->session_timeout_max)));
      reply->set_max_data_bytes(read->max_data_bytes);
      reply->set_ttl_enabled(read->ttl_enabled);
      reactor->Finish(grpc::Status::OK);
    });
  });
  return reactor;
}

}  // namespace synod::frontdoor
