// `synod backup --follow`: keeps an archive up to date (K2).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "coordinator/cli/ensemble/backup_client.h"
#include "coordinator/server/backup/archive_writer.h"

namespace synod::cli {

// One thread. Problems of the servers are reported and outlasted.
class Archiver {
 public:
  // `id` names this archiver to the servers, and stays the same after a restart.
  Archiver(Environment* env, BackupClient* client, backup::ArchiveWriter* archive, Interrupts* interrupts, uint64_t id,
           absl::Duration backup_every);

  // `upload` copies the archive to `bucket`. Its errors end the archiver, except Unavailable.
  struct Uploads {
    std::string bucket;
    absl::Duration every;
    std::function<absl::Status()> upload;
  };
  void UploadTo(Uploads uploads) { uploads_ = std::move(uploads); }

  // Returns OK after a signal. An error: the directory cannot be written, or every server rejects the credentials.
  absl::Status Run();

 private:
  // These return the errors that end the archiver.
  absl::Status Step();
  absl::Status UploadIfDue();
  absl::Status FindServer();
  absl::Status TakeBackup(bool new_chain, EnsembleId ensemble);
  absl::Status Store(const v1::ReadLogReply& reply);

  absl::StatusOr<v1::ReadLogReply> Read(const std::string& server, bool confirm);
  // Prints the problem unless it is the one printed last.
  void Report(const absl::Status& problem);

  Environment& env_;
  BackupClient& client_;
  backup::ArchiveWriter& archive_;
  Interrupts& interrupts_;
  const uint64_t id_;
  const absl::Duration backup_every_;
  std::string server_;  // empty: none
  absl::Duration next_backup_;
  absl::Duration last_stored_;
  std::optional<absl::Duration> other_ensemble_since_;
  absl::Status reported_;
  std::optional<Uploads> uploads_;
  absl::Duration next_upload_;
  int64_t uploaded_ms_ = 0;  // the bucket has the archive up to this time
};

}  // namespace synod::cli
