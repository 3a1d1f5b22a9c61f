#include "coordinator/server/backup/archive.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::backup {
namespace {

absl::Status NoBackupError(const std::string& directory) {
  return absl::NotFoundError(
      absl::StrCat(directory, " is not an archive: it has no backup of `synod backup --follow`"));
}

absl::Status ApplyEntry(const consensus::Entry& entry, statemachine::StateMachine* machine) {
  if (entry.type != consensus::EntryType::kCommands) {
    machine->Skip(entry.index, entry.term);
    return absl::OkStatus();
  }
  SYNOD_ASSIGN_OR_RETURN(const interfaces::CommandBatch batch, interfaces::DecodeBatch(*entry.payload));
  return machine->Apply(entry.index, entry.term, batch);
}

// The last entry that can be read. Damage is left to those who need the file.
LogIndex LastIndexOfFile(storage::FileSystem* fs, const ArchiveFile& file) {
  if (file.is_backup) return ReadHeader(fs, file.path).value_or(Header()).meta.index;
  absl::StatusOr<SegmentReader> log = SegmentReader::Open(fs, file.path, /*may_be_torn=*/false);
  if (!log.ok()) return LogIndex(0);
  while (log->Next().value_or(std::nullopt)) continue;
  return log->position().last.index;
}

// A backup has all that its chain had when it was taken. Nothing in a file proves its name.
absl::Status CheckBackupIsInOrder(storage::FileSystem* fs, const std::vector<ArchiveFile>& files, size_t backup,
                                  const Header& header) {
  if (backup == 0 || files[backup - 1].chain != files[backup].chain) return absl::OkStatus();
  const LogIndex reached = LastIndexOfFile(fs, files[backup - 1]);
  if (header.meta.index >= reached) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      files[backup].path, " is an older backup than its name says: it ends at entry ", header.meta.index.value(),
      ", and the file before it at entry ", reached.value(), "; remove it, so that a restore uses the earlier files"));
}

// `backups` are the chain's, as positions in `files`.
absl::StatusOr<ChainSummary> VerifyChain(storage::FileSystem* fs, const std::vector<ArchiveFile>& files,
                                         const std::vector<size_t>& backups, const ReadProgress& progress) {
  ChainSummary summary;
  summary.chain = files[backups.front()].chain;
  summary.backups = backups.size();
  std::multimap<LogIndex, std::pair<std::string, Header>> later;
  for (size_t i = 1; i < backups.size(); ++i) {
    const std::string& path = files[backups[i]].path;
    SYNOD_ASSIGN_OR_RETURN(const Header header, VerifyBackup(fs, path, progress));
    SYNOD_RETURN_IF_ERROR(CheckBackupIsInOrder(fs, files, backups[i], header));
    later.emplace(header.meta.index, std::pair(path, header));
  }
  statemachine::StateMachine machine;
  SYNOD_ASSIGN_OR_RETURN(summary.first, LoadBackup(fs, files[backups.front()].path, &machine, progress));
  ArchiveReader reader(fs, files, backups.front(), summary.first);
  while (true) {
    for (auto [it, end] = later.equal_range(machine.applied_index()); it != end; ++it) {
      if (it->second.second.meta.digest == machine.digest()) continue;
      return absl::DataLossError(absl::StrCat(it->second.first, " differs from the state that ", reader.backup_path(),
                                              " and the log after it give"));
    }
    const absl::StatusOr<std::optional<consensus::Entry>> next = reader.Next();
    if (absl::IsDataLoss(next.status())) {
      const bool newer =
          later.upper_bound(machine.applied_index()) != later.end() || files.back().chain > summary.chain;
      return absl::DataLossError(
          absl::StrCat(next.status().message(), ". The archive is intact up to ",
                       absl::FormatTime(absl::FromUnixMillis(reader.complete_until_ms()), absl::UTCTimeZone()),
                       ", which a restore reaches with --to-zxid ", machine.last_zxid().value(),
                       newer ? ". Later backups may give a newer state: try a restore with --dry-run" : ""));
    }
    SYNOD_RETURN_IF_ERROR(next.status());
    const std::optional<consensus::Entry>& entry = *next;
    if (!entry) break;
    if (const absl::Status applied = ApplyEntry(*entry, &machine); !applied.ok()) {
      return absl::Status(applied.code(), absl::StrCat("cannot apply entry ", entry->index.value(), " after ",
                                                       reader.backup_path(), ": ", applied.message()));
    }
    ++summary.entries;
    // A total of 0: the number of entries is not known in advance.
    if (progress && !progress(summary.entries, 0))
      return absl::CancelledError(
          absl::StrCat("the replay of the log after ", reader.backup_path(), " was interrupted"));
  }
  summary.last_index = machine.applied_index();
  summary.last_zxid = machine.last_zxid();
  summary.complete_until_ms = reader.complete_until_ms();
  summary.torn_bytes = reader.torn_bytes();
  // The log may not have caught up with the newest backup yet.
  if (!later.empty() && later.rbegin()->first >= summary.last_index) {
    const Header& newest = later.rbegin()->second.second;
    summary.last_index = newest.meta.index;
    summary.last_zxid = newest.zxid;
    summary.complete_until_ms = std::max(summary.complete_until_ms, newest.time_ms);
  }
  return summary;
}

}  // namespace

std::string ArchivePath(const std::string& directory, uint64_t chain, uint64_t number, bool is_backup) {
  return absl::StrFormat("%s%s%06d-%010d.%s", directory, directory.ends_with('/') ? "" : "/", chain, number,
                         is_backup ? "backup" : "log");
}

absl::StatusOr<std::vector<ArchiveFile>> ListArchive(storage::FileSystem* fs, const std::string& directory) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, fs->List(directory));
  std::vector<ArchiveFile> files;
  for (const std::string& name : names) {
    const std::vector<std::string> parts = absl::StrSplit(name, absl::ByAnyChar("-."));
    ArchiveFile file;
    if (parts.size() != 3 || !absl::SimpleAtoi(parts[0], &file.chain) || !absl::SimpleAtoi(parts[1], &file.number))
      continue;
    file.is_backup = parts[2] == "backup";
    file.path = ArchivePath(directory, file.chain, file.number, file.is_backup);
    if (file.path.ends_with("/" + name)) files.push_back(std::move(file));
  }
  std::sort(files.begin(), files.end(), [](const ArchiveFile& a, const ArchiveFile& b) {
    return std::tie(a.chain, a.number) < std::tie(b.chain, b.number);
  });
  return files;
}

absl::StatusOr<ArchiveReader> ArchiveReader::Open(storage::FileSystem* fs, const std::string& directory,
                                                  const Target& target) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<ArchiveFile> files, ListArchive(fs, directory));
  std::optional<size_t> oldest, chosen;
  Header oldest_header, chosen_header;
  for (size_t i = 0; i < files.size(); ++i) {
    if (!files[i].is_backup) continue;
    SYNOD_ASSIGN_OR_RETURN(Header header, ReadHeader(fs, files[i].path));
    if (!oldest) {
      oldest = i;
      oldest_header = header;
    }
    // The newest could be an empty ensemble that formed by accident.
    if (header.lineage != oldest_header.lineage) {
      return absl::FailedPreconditionError(
          absl::StrCat(files[*oldest].path, " and ", files[i].path, " are backups of unrelated ensembles; move the ",
                       "files of the wanted chain, whose names begin with the same number, to another directory"));
    }
    if ((target.zxid && header.zxid > *target.zxid) || (target.time_ms && header.time_ms > *target.time_ms)) continue;
    chosen = i;
    chosen_header = std::move(header);
  }
  if (!oldest) return NoBackupError(directory);
  if (!chosen) {
    return absl::OutOfRangeError(
        absl::StrCat("the target is before the oldest backup, ", files[*oldest].path, ", which has zxid ",
                     oldest_header.zxid.value(), " and was taken at ",
                     absl::FormatTime(absl::FromUnixMillis(oldest_header.time_ms), absl::UTCTimeZone())));
  }
  SYNOD_RETURN_IF_ERROR(CheckBackupIsInOrder(fs, files, *chosen, chosen_header));
  return ArchiveReader(fs, files, *chosen, std::move(chosen_header));
}

ArchiveReader::ArchiveReader(storage::FileSystem* fs, const std::vector<ArchiveFile>& files, size_t backup,
                             Header header)
    : fs_(fs), backup_path_(files[backup].path), header_(std::move(header)), newest_file_(files.back().path) {
  for (size_t i = backup; i < files.size() && files[i].chain == files[backup].chain; ++i) {
    if (!files[i].is_backup) segments_.push_back(files[i].path);
  }
}

absl::Status ArchiveReader::OpenNextSegment() {
  const std::string& path = segments_[next_segment_];
  SYNOD_ASSIGN_OR_RETURN(SegmentReader next, SegmentReader::Open(fs_, path, path == newest_file_));
  const LogPosition& start = next.start();
  const bool follows = segment_ ? start == segment_->position()
                                : start.ensemble == header_.ensemble && start.last.index <= header_.meta.index;
  if (!follows) {
    return absl::DataLossError(absl::StrCat(
        path, " does not continue ", segment_ ? segment_->frames().path() : backup_path_, ": it starts after entry ",
        start.last.index.value(), " of ensemble ", absl::Hex(start.ensemble.value(), absl::kZeroPad16),
        "; a file is missing, truncated or from another archive"));
  }
  segment_ = std::move(next);
  ++next_segment_;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<consensus::Entry>> ArchiveReader::Next() {
  while (true) {
    if (segment_) {
      const consensus::LogEnd last = segment_->position().last;
      if (last.index == header_.meta.index && last.term != header_.meta.term)
        return segment_->frames().Damaged(absl::StrCat("its history differs from that of ", backup_path_));
      SYNOD_ASSIGN_OR_RETURN(std::optional<consensus::Entry> entry, segment_->Next());
      if (entry && entry->index > header_.meta.index) return entry;
      if (entry) continue;
    }
    if (next_segment_ == segments_.size()) return std::optional<consensus::Entry>();
    SYNOD_RETURN_IF_ERROR(OpenNextSegment());
  }
}

int64_t ArchiveReader::complete_until_ms() const {
  return std::max(header_.time_ms, segment_ ? segment_->position().time_ms : 0);
}

uint64_t ArchiveReader::torn_bytes() const {
  return segment_ ? segment_->frames().size() - segment_->frames().offset() : 0;
}

absl::StatusOr<std::vector<ChainSummary>> VerifyArchive(storage::FileSystem* fs, const std::string& directory,
                                                        const ReadProgress& progress) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<ArchiveFile> files, ListArchive(fs, directory));
  std::map<uint64_t, std::vector<size_t>> backups_by_chain;
  for (size_t i = 0; i < files.size(); ++i) {
    if (files[i].is_backup) backups_by_chain[files[i].chain].push_back(i);
  }
  if (backups_by_chain.empty()) return NoBackupError(directory);
  std::vector<ChainSummary> chains;
  for (const auto& [chain, backups] : backups_by_chain) {
    SYNOD_ASSIGN_OR_RETURN(ChainSummary summary, VerifyChain(fs, files, backups, progress));
    chains.push_back(std::move(summary));
  }
  return chains;
}

}  // namespace synod::backup
