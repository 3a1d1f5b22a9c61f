// Reads an archive: a directory of backups and of the log entries that follow them (K2). Format:
// docs/internals/formats/archive.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/server/backup/archive_segment.h"
#include "coordinator/server/backup/backup_file.h"

namespace synod::backup {

// A chain is one unbroken stretch of one ensemble's log, with one or more backups.
struct ArchiveFile {
  uint64_t chain = 0;
  uint64_t number = 0;  // counts all files of the archive
  bool is_backup = false;
  std::string path;
};

std::string ArchivePath(const std::string& directory, uint64_t chain, uint64_t number, bool is_backup);
// Oldest first. Files with other names are ignored.
absl::StatusOr<std::vector<ArchiveFile>> ListArchive(storage::FileSystem* fs, const std::string& directory);

// The state to restore. At most one is set; with neither, it is the newest.
struct Target {
  std::optional<Zxid> zxid;
  std::optional<int64_t> time_ms;
};

// One backup of an archive and the verified entries after it. It takes no lock, so the archiver may be running. One
// thread.
class ArchiveReader {
 public:
  // Chooses the newest backup that is not after the target. Whether the entries reach the target shows only when they
  // are read. NotFound: the directory has no backup. OutOfRange: all are after the target. FailedPrecondition: they
  // belong to several lineages. Otherwise the errors of ReadHeader.
  static absl::StatusOr<ArchiveReader> Open(storage::FileSystem* fs, const std::string& directory,
                                            const Target& target = {});
  // For the backup files[backup], which has that header.
  ArchiveReader(storage::FileSystem* fs, const std::vector<ArchiveFile>& files, size_t backup, Header header);

  // To be passed to LoadBackup.
  const std::string& backup_path() const { return backup_path_; }
  const Header& header() const { return header_; }

  // The next entry, beginning at header().meta.index + 1; nullopt at the end of the chain. DataLoss, naming the file:
  // damage, or a missing file.
  absl::StatusOr<std::optional<consensus::Entry>> Next();
  // The time up to which the backup and the entries returned so far are complete. At the end of the chain, a later
  // time cannot be restored.
  int64_t complete_until_ms() const;
  // At the end of the chain: the size of the incomplete frame that the archiver was writing, if any.
  uint64_t torn_bytes() const;

 private:
  absl::Status OpenNextSegment();

  storage::FileSystem* fs_;
  std::string backup_path_;
  Header header_;
  std::vector<std::string> segments_;
  std::string newest_file_;  // of the whole archive
  size_t next_segment_ = 0;
  std::optional<SegmentReader> segment_;
};

struct ChainSummary {
  uint64_t chain = 0;
  Header first;  // of its oldest backup
  uint64_t backups = 0;
  uint64_t entries = 0;  // after the oldest backup
  LogIndex last_index;
  Zxid last_zxid;
  int64_t complete_until_ms = 0;
  uint64_t torn_bytes = 0;
};

// Verifies every backup, replays each chain from its oldest backup, and compares the digest at each later one. Log
// files that no backup precedes are of no use and are not read. The first error names its file.
absl::StatusOr<std::vector<ChainSummary>> VerifyArchive(storage::FileSystem* fs, const std::string& directory,
                                                        const ReadProgress& progress = {});

}  // namespace synod::backup
