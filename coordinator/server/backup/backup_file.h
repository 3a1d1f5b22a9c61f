// Writes, reads and verifies a backup (K1). Format: docs/internals/formats/backup.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/server/backup/header.h"

namespace synod::backup {

class Sha256;

// Receives the bytes read so far and the size of the file. Returning false ends the reading with Cancelled.
using ReadProgress = std::function<bool(uint64_t done, uint64_t total)>;

// The errors of these four functions name the file. DataLoss: it is truncated or damaged. Unimplemented or
// FailedPrecondition: it needs a newer Synod.

// Checks the header only.
absl::StatusOr<Header> ReadHeader(storage::FileSystem* fs, const std::string& path);
// Passes the records to `sink`, if there is one, in key order, and checks everything but the state digest. After an
// error, discard what the sink received.
absl::StatusOr<Header> ReadBackup(storage::FileSystem* fs, const std::string& path, interfaces::RecordSink* sink,
                                  const ReadProgress& progress = {});
// Replaces the state of `machine` with the backup, if every check passes and the recomputed digest matches.
absl::StatusOr<Header> LoadBackup(storage::FileSystem* fs, const std::string& path, interfaces::StateMachine* machine,
                                  const ReadProgress& progress = {});
// LoadBackup into a temporary state machine.
absl::StatusOr<Header> VerifyBackup(storage::FileSystem* fs, const std::string& path,
                                    const ReadProgress& progress = {});

// Writes a backup into an empty file: Begin, Add for each chunk, Finish. One thread.
class BackupWriter {
 public:
  explicit BackupWriter(storage::File* file);
  ~BackupWriter();

  absl::Status Begin(const Header& header);
  // `records` are those of an interfaces::SnapshotChunk.
  absl::Status Add(std::string_view records);
  // Writes the closing SHA-256 and syncs.
  absl::Status Finish();
  uint64_t size() const { return size_; }

 private:
  absl::Status Write(char kind, std::string_view payload);

  storage::File* const file_;
  const std::unique_ptr<Sha256> hash_;
  std::string buffer_;
  uint32_t checksum_ = 0;
  uint64_t size_ = 0;
  uint64_t synced_ = 0;
};

}  // namespace synod::backup
