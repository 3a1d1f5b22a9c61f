// Appends to an archive (K2). Format: docs/internals/formats/archive.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "coordinator/server/backup/archive.h"

namespace synod::backup {

// Holds the directory's lock. One thread. After an error of Append, open the archive again.
class ArchiveWriter {
 public:
  // Creates the directory if needed, and finds the end of the newest chain, from which it removes an incomplete frame.
  // FailedPrecondition: another archiver uses the directory.
  static absl::StatusOr<ArchiveWriter> Open(storage::FileSystem* fs, const std::string& directory,
                                            uint64_t segment_bytes = 64 << 20);

  // The end of the newest chain. Nullopt: a new chain is needed, because there is none or because of damage().
  const std::optional<LogPosition>& position() const { return position_; }
  const absl::Status& damage() const { return damage_; }
  int64_t last_backup_ms() const { return last_backup_ms_; }

  // Where the next backup belongs. Call OnBackup once it is there.
  std::string NextBackupPath(bool new_chain) const;
  void OnBackup(const Header& header, bool new_chain);
  // Appends the entries, then a time mark unless `confirmed_ms` is 0, and syncs. REQUIRES position().
  absl::Status Append(absl::Span<const consensus::Entry> entries, int64_t confirmed_ms);

 private:
  ArchiveWriter() = default;
  absl::Status Resume(const std::vector<ArchiveFile>& files);
  absl::Status StartSegment();

  storage::FileSystem* fs_ = nullptr;
  std::string directory_;
  uint64_t segment_bytes_ = 0;
  std::unique_ptr<storage::FileLock> lock_;
  uint64_t chain_ = 0;
  uint64_t number_ = 0;  // of the newest file
  std::optional<LogPosition> position_;
  absl::Status damage_;
  int64_t last_backup_ms_ = 0;
  std::unique_ptr<storage::File> segment_;  // null: the next Append starts one
  uint64_t size_ = 0;
};

}  // namespace synod::backup
