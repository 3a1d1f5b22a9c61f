#include "coordinator/cli/ensemble/archiver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kArchivePollInterval = absl::Milliseconds(100);
// An idle archiver asks for a quorum's confirmation this often, which also tells it that its server is cut off.
constexpr absl::Duration kArchiveConfirmInterval = absl::Seconds(1);
constexpr absl::Duration kArchiveRetryDelay = absl::Milliseconds(500);
constexpr absl::Duration kArchiveBackupRetryDelay = absl::Minutes(1);

bool IsRejection(const absl::Status& status) {
  return absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status);
}

}  // namespace

Archiver::Archiver(Environment* env, BackupClient* client, backup::ArchiveWriter* archive, Interrupts* interrupts,
                   uint64_t id, absl::Duration backup_every)
    : env_(*env), client_(*client), archive_(*archive), interrupts_(*interrupts), id_(id), backup_every_(backup_every) {
  const absl::Duration age = absl::Now() - absl::FromUnixMillis(archive_.last_backup_ms());
  next_backup_ = client::MonotonicNow() + backup_every_ - std::max(age, absl::ZeroDuration());
}

absl::Status Archiver::Run() {
  if (!archive_.damage().ok())
    Report(absl::DataLossError(absl::StrCat(archive_.damage().message(), "; starting a new chain with a new backup")));
  while (true) {
    absl::Status status = Step();
    if (status.ok()) status = UploadIfDue();
    if (interrupts_.interrupted()) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(status);
  }
}

absl::Status Archiver::Step() {
  if (!archive_.position()) return TakeBackup(/*new_chain=*/true, EnsembleId(0));
  if (server_.empty()) return FindServer();
  const absl::StatusOr<v1::ReadLogReply> reply =
      Read(server_, client::MonotonicNow() - last_stored_ >= kArchiveConfirmInterval);
  if (!reply.ok()) {
    server_.clear();
    interrupts_.WaitFor(kArchivePollInterval);
    return absl::OkStatus();
  }
  SYNOD_RETURN_IF_ERROR(Store(*reply));
  if (reply->more()) return absl::OkStatus();
  if (client::MonotonicNow() >= next_backup_) return TakeBackup(/*new_chain=*/false, archive_.position()->ensemble);
  interrupts_.WaitFor(kArchivePollInterval);
  return absl::OkStatus();
}

absl::Status Archiver::UploadIfDue() {
  if (!uploads_ || !archive_.position() || client::MonotonicNow() < next_upload_) return absl::OkStatus();
  absl::Status status = uploads_->upload();
  next_upload_ = client::MonotonicNow() + uploads_->every;
  if (status.ok()) uploaded_ms_ = archive_.position()->time_ms;
  if (!absl::IsUnavailable(status)) return status;
  Report(absl::UnavailableError(absl::StrCat("cannot upload the archive, retrying: ", status.message())));
  return absl::OkStatus();
}

absl::StatusOr<v1::ReadLogReply> Archiver::Read(const std::string& server, bool confirm) {
  const backup::LogPosition& position = *archive_.position();
  v1::ReadLogRequest request;
  request.set_archiver_id(id_);
  request.set_ensemble_id(position.ensemble.value());
  request.set_last_index(position.last.index.value());
  request.set_last_term(position.last.term.value());
  request.set_last_checksum(position.payload_checksum);
  request.set_archived_ms(uploads_ ? uploaded_ms_ : position.time_ms);
  request.set_confirm(confirm);
  SYNOD_ASSIGN_OR_RETURN(v1::ReadLogReply reply, client_.ReadLog(server, std::move(request)));
  for (const v1::ArchivedEntry& entry : reply.entries()) {
    if (Crc32c(entry.payload()) != entry.checksum())
      return absl::DataLossError(absl::StrCat("entry ", entry.index(), " was damaged in transit"));
  }
  return reply;
}

absl::Status Archiver::Store(const v1::ReadLogReply& reply) {
  std::vector<consensus::Entry> entries;
  for (const v1::ArchivedEntry& entry : reply.entries()) {
    entries.push_back({Term(entry.term()), LogIndex(entry.index()), static_cast<consensus::EntryType>(entry.type()),
                       MakeSharedBytes(entry.payload())});
  }
  if (!entries.empty() || reply.confirmed_ms() != 0) last_stored_ = client::MonotonicNow();
  return archive_.Append(entries, reply.confirmed_ms());
}

// A chain ends only when no server can continue it.
absl::Status Archiver::FindServer() {
  SYNOD_ASSIGN_OR_RETURN(BackupClient::Servers servers, client_.FindServers());
  bool gap = false;
  bool other_ensemble = false;
  bool all_reject = servers.errors.empty();
  for (const std::string& server : servers.reachable) {
    const absl::StatusOr<v1::ReadLogReply> reply = Read(server, /*confirm=*/true);
    if (reply.ok()) {
      env_.Notice(absl::StrCat("archiving from ", server, " after entry ", archive_.position()->last.index.value()));
      server_ = server;
      reported_ = absl::OkStatus();
      other_ensemble_since_.reset();
      return Store(*reply);
    }
    servers.errors.push_back(absl::StrCat(server, ": ", reply.status().message()));
    gap |= absl::IsOutOfRange(reply.status());
    other_ensemble |= absl::IsFailedPrecondition(reply.status());
    all_reject &= IsRejection(reply.status());
  }
  const std::string errors = JoinServerErrors(servers.errors);
  if (all_reject) return absl::PermissionDeniedError(errors);
  const backup::LogPosition end = *archive_.position();
  if (gap) {
    Report(absl::DataLossError(absl::StrCat("the archive has a gap after entry ", end.last.index.value(), " (", errors,
                                            "); starting a new chain with a new backup")));
    return TakeBackup(/*new_chain=*/true, end.ensemble);
  }
  // Not at once: an election and one stray server in the list must not end the chain.
  const absl::Duration now = client::MonotonicNow();
  other_ensemble_since_ = other_ensemble ? std::optional(other_ensemble_since_.value_or(now)) : std::nullopt;
  if (other_ensemble && now - *other_ensemble_since_ >= env_.settings.timeout) {
    Report(absl::DataLossError(
        absl::StrCat("the ensemble id has changed (", errors, "); starting a new chain with a new backup")));
    other_ensemble_since_.reset();
    return TakeBackup(/*new_chain=*/true, EnsembleId(0));
  }
  Report(absl::UnavailableError(absl::StrCat("cannot read the log, retrying: ", errors)));
  interrupts_.WaitFor(kArchiveRetryDelay);
  return absl::OkStatus();
}

absl::Status Archiver::TakeBackup(bool new_chain, EnsembleId ensemble) {
  v1::BeginBackupRequest request;
  request.set_ensemble_id(ensemble.value());
  request.set_archiver_id(id_);
  if (!new_chain) request.set_retain_from(archive_.position()->last.index.value() + 1);
  const std::string path = archive_.NextBackupPath(new_chain);
  const absl::StatusOr<TakenBackup> taken = client_.Take(path, std::move(request));
  if (!taken.ok()) {
    if (client_.file_failed() || (!archive_.position() && IsRejection(taken.status()))) return taken.status();
    Report(taken.status());
    next_backup_ = client::MonotonicNow() + std::min(backup_every_, kArchiveBackupRetryDelay);
    interrupts_.WaitFor(kArchiveRetryDelay);
    return absl::OkStatus();
  }
  archive_.OnBackup(taken->header, new_chain);
  next_upload_ = absl::ZeroDuration();
  SYNOD_RETURN_IF_ERROR(UploadIfDue());
  if (!uploads_ || uploaded_ms_ == archive_.position()->time_ms)
    PrintBackup(env_, uploads_ ? uploads_->bucket : path, *taken);
  next_backup_ = client::MonotonicNow() + backup_every_;
  server_ = taken->server;  // it has retained the log
  reported_ = absl::OkStatus();
  return absl::OkStatus();
}

void Archiver::Report(const absl::Status& problem) {
  if (interrupts_.interrupted() || problem == reported_) return;
  reported_ = problem;
  env_.Fail(problem);
}

}  // namespace synod::cli
