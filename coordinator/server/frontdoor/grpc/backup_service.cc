#include "coordinator/server/frontdoor/grpc/backup_service.h"

#include <utility>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/server/service/admin/audit_records.h"

namespace synod::frontdoor {
namespace {

constexpr size_t kAuditedArchiversMax = 64;

// For the client's progress bar. Keys: docs/internals/formats/znode_record.md.
uint64_t CountZnodeRecords(std::string_view records) {
  uint64_t znodes = 0;
  for (ByteReader in(records); in.remaining() > 0; in.Blob()) znodes += in.Blob().starts_with('n') ? 1 : 0;
  return znodes;
}

}  // namespace

grpc::ServerUnaryReactor* BackupService::Dispatch(
    const std::string& method, const google::protobuf::RepeatedPtrField<v1::OperatorCredential>& presented,
    grpc::CallbackServerContext* context, absl::AnyInvocable<void(FinishAudited)> handle, uint64_t archiver) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const GrpcCaller caller = authorizer_->CallerOf(context->peer());
  std::vector<service::Credential> credentials = caller.credentials;
  for (const v1::OperatorCredential& one : presented) credentials.push_back({one.scheme(), one.credential()});
  access::IdentitySet proved;
  const grpc::Status allowed =
      authorizer_->CheckMethod("synod.v1.Backup." + method, credentials, caller.address, &proved);
  if (!allowed.ok()) {
    reactor->Finish(allowed);
    return reactor;
  }
  loop_->Post([this, method, reactor, archiver, proved, handle = std::move(handle)]() mutable {
    // What follows Begin belongs to its backup. An archiver polls, so only its first read is audited.
    const bool first_read = method == "ReadLog" && !audited_archivers_.contains({archiver, proved});
    audit::Sink* const sink = method == "Begin" || first_read ? authorizer_->audit() : nullptr;
    StartAudited(sink, loop_, service::AuditRecord("synod.v1.Backup." + method, audit::Result::kInvoked, proved),
                 reactor,
                 [this, first_read, archiver, proved, handle = std::move(handle)](FinishAudited finish) mutable {
                   if (audited_archivers_.size() >= kAuditedArchiversMax) audited_archivers_.clear();
                   if (first_read) audited_archivers_.emplace(archiver, proved);
                   handle(std::move(finish));
                 });
  });
  return reactor;
}

grpc::ServerUnaryReactor* BackupService::Begin(grpc::CallbackServerContext* context,
                                               const v1::BeginBackupRequest* request, v1::BeginBackupReply* reply) {
  const backup::Source::BeginRequest begin{.local = request->local(),
                                           .lease = absl::Milliseconds(request->lease_ms()),
                                           .ensemble = EnsembleId(request->ensemble_id()),
                                           .archiver = request->archiver_id(),
                                           .retain_from = LogIndex(request->retain_from()),
                                           .uncounted = request->uncounted()};
  return Dispatch("Begin", request->credentials(), context, [this, begin, reply](const FinishAudited& finish) {
    source_->Begin(begin, [finish, reply](const absl::StatusOr<backup::Source::Cut>& cut) {
      if (cut.ok()) {
        reply->set_backup_id(cut->id);
        reply->set_header(cut->header.Encode());
      }
      finish(cut.status());
    });
  });
}

grpc::ServerUnaryReactor* BackupService::ReadChunk(grpc::CallbackServerContext* context,
                                                   const v1::ReadBackupChunkRequest* request,
                                                   v1::ReadBackupChunkReply* reply) {
  return Dispatch("ReadChunk", request->credentials(), context, [this, request, reply](const FinishAudited& finish) {
    source_->ReadChunk(request->backup_id(), request->number(),
                       [finish, reply](absl::StatusOr<interfaces::SnapshotChunk> chunk) {
                         if (chunk.ok()) {
                           reply->set_znodes(CountZnodeRecords(chunk->records));
                           reply->set_records(std::move(chunk->records));
                           reply->set_checksum(chunk->checksum);
                           reply->set_last(chunk->last);
                         }
                         finish(chunk.status());
                       });
  });
}

grpc::ServerUnaryReactor* BackupService::Finish(grpc::CallbackServerContext* context,
                                                const v1::FinishBackupRequest* request, v1::FinishBackupReply*) {
  return Dispatch("Finish", request->credentials(), context, [this, request](const FinishAudited& finish) {
    finish(source_->Finish({request->backup_id(), request->verified(), request->pending(), request->cut_ms()}));
  });
}

grpc::ServerUnaryReactor* BackupService::ReadLog(grpc::CallbackServerContext* context,
                                                 const v1::ReadLogRequest* request, v1::ReadLogReply* reply) {
  const backup::Source::LogRequest read{
      .archiver = request->archiver_id(),
      .position = {.ensemble = EnsembleId(request->ensemble_id()),
                   .last = {Term(request->last_term()), LogIndex(request->last_index())},
                   .payload_checksum = request->last_checksum(),
                   .time_ms = request->archived_ms()},
      .confirm = request->confirm()};
  return Dispatch(
      "ReadLog", request->credentials(), context,
      [this, read, reply](const FinishAudited& finish) {
        source_->ReadLog(read, [finish, reply](const absl::StatusOr<backup::Source::LogReply>& log) {
          if (!log.ok()) return finish(log.status());
          for (const consensus::Entry& entry : log->entries) {
            v1::ArchivedEntry* out = reply->add_entries();
            out->set_index(entry.index.value());
            out->set_term(entry.term.value());
            out->set_type(static_cast<uint32_t>(entry.type));
            out->set_payload(*entry.payload);
            out->set_checksum(Crc32c(*entry.payload));
          }
          reply->set_more(log->more);
          reply->set_confirmed_ms(log->confirmed_ms);
          finish(absl::OkStatus());
        });
      },
      read.archiver);
}

}  // namespace synod::frontdoor
