#include "coordinator/server/offline/restore_source.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/server/backup/archive.h"
#include "coordinator/server/backup/backup_file.h"

namespace synod::server {
namespace {

// Keeps all but the znodes, each of which a restore writes again.
class UnchangedRecords final : public interfaces::RecordSink {
 public:
  explicit UnchangedRecords(std::map<std::string, std::string>* records) : records_(records) {}
  absl::Status Add(std::string_view key, std::string_view value) override {
    if (!key.starts_with('n')) records_->emplace(key, value);
    return absl::OkStatus();
  }

 private:
  std::map<std::string, std::string>* const records_;
};

absl::StatusOr<RestoreSource> LoadBackupFile(storage::FileSystem* fs, const std::string& path) {
  RestoreSource source;
  SYNOD_ASSIGN_OR_RETURN(const backup::Header header, backup::LoadBackup(fs, path, source.machine.get()));
  source.base = [fs, path](interfaces::RecordSink* sink) { return backup::ReadBackup(fs, path, sink).status(); };
  source.ensemble = header.ensemble;
  source.lineage.id = header.lineage;
  source.configuration = header.meta.configuration;
  source.last = {header.meta.term, header.meta.index};
  source.time_ms = header.time_ms;
  source.origin = path;
  if (header.local) {
    source.notes.emplace_back(
        "the backup was taken without a quorum, so its state may be older than its time; if it is much older, raise "
        "--counter-gap");
  }
  return source;
}

absl::Status CheckZxidReached(const RestoreSource& source, const RestoreOptions& options) {
  const Zxid reached = source.machine->last_zxid();
  if (!options.to_zxid || reached == *options.to_zxid) return absl::OkStatus();
  return absl::OutOfRangeError(absl::StrCat(options.backup, " cannot be restored to zxid ", options.to_zxid->value(),
                                            reached < *options.to_zxid ? ": it ends at zxid " : ": its next zxid is ",
                                            reached.value()));
}

absl::StatusOr<bool> IsAfter(const consensus::Entry& entry, std::optional<int64_t> time_ms) {
  if (!time_ms || entry.type != consensus::EntryType::kCommands) return false;
  SYNOD_ASSIGN_OR_RETURN(const interfaces::CommandBatch batch, interfaces::DecodeBatch(*entry.payload));
  return batch.times.wall_ms > *time_ms;
}

// K2
absl::StatusOr<RestoreSource> ReplayArchive(storage::FileSystem* fs, const RestoreOptions& options) {
  SYNOD_ASSIGN_OR_RETURN(backup::ArchiveReader archive,
                         backup::ArchiveReader::Open(fs, options.backup, {options.to_zxid, options.to_time_ms}));
  SYNOD_ASSIGN_OR_RETURN(RestoreSource source, LoadBackupFile(fs, archive.backup_path()));
  const LogIndex first = source.last.index;
  const Zxid limit = options.to_zxid.value_or(Zxid(INT64_MAX));
  while (source.machine->last_zxid() < limit) {
    const absl::StatusOr<std::optional<consensus::Entry>> next = archive.Next();
    if (absl::IsDataLoss(next.status())) {
      return absl::DataLossError(absl::StrCat(
          next.status().message(), ". The archive is intact up to ", RestoreTimeText(archive.complete_until_ms()),
          ", which a restore reaches with --to-zxid ", source.machine->last_zxid().value()));
    }
    SYNOD_RETURN_IF_ERROR(next.status());
    const std::optional<consensus::Entry>& entry = *next;
    if (!entry) {
      if (options.to_time_ms && archive.complete_until_ms() < *options.to_time_ms) {
        return absl::OutOfRangeError(absl::StrCat(options.backup, " cannot be restored to ",
                                                  RestoreTimeText(*options.to_time_ms), ": it is complete only up to ",
                                                  RestoreTimeText(archive.complete_until_ms())));
      }
      source.time_ms = std::max(source.time_ms, options.to_time_ms.value_or(archive.complete_until_ms()));
      break;
    }
    SYNOD_ASSIGN_OR_RETURN(const bool after, IsAfter(*entry, options.to_time_ms));
    if (after) break;
    SYNOD_RETURN_IF_ERROR(ReplayEntry(*entry, limit, &source));
  }
  SYNOD_RETURN_IF_ERROR(CheckZxidReached(source, options));
  absl::StrAppend(&source.origin, " and ", source.last.index - first, " archived log entries");
  // Written by `synod backup --download` (docs/internals/formats/archive.md).
  if (const std::string report = options.backup + "/download-errors"; fs->Exists(report))
    source.notes.push_back("the download was incomplete, so newer states may be missing; see " + report);
  return source;
}

}  // namespace

std::string RestoreTimeText(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

absl::Status ReplayEntry(const consensus::Entry& entry, Zxid limit, RestoreSource* source) {
  source->last = {entry.term, entry.index};
  if (entry.type == consensus::EntryType::kConfiguration) {
    SYNOD_ASSIGN_OR_RETURN(source->configuration, consensus::Configuration::Decode(*entry.payload));
  }
  if (entry.type != consensus::EntryType::kCommands) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const interfaces::CommandBatch batch, interfaces::DecodeBatch(*entry.payload));
  source->time_ms = std::max(source->time_ms, batch.times.wall_ms);
  // One at a time, because a command may jump (K8). The new ensemble has a new log, so the indexes do not matter.
  statemachine::StateMachine& machine = *source->machine;
  for (const std::string_view command : batch.commands) {
    if (machine.last_zxid() >= limit) break;
    SYNOD_RETURN_IF_ERROR(machine.Apply(machine.applied_index() + 1, entry.term, {batch.times, {command}}));
  }
  return absl::OkStatus();
}

absl::StatusOr<RestoredSnapshot> TakeRestoredSnapshot(RestoreSource source) {
  RestoredSnapshot snapshot;
  UnchangedRecords unchanged(&snapshot.records);
  if (source.base) SYNOD_RETURN_IF_ERROR(source.base(&unchanged));
  snapshot.meta = source.machine->CloseSnapshot();
  for (bool done = false; !done;) {
    std::vector<interfaces::SnapshotRecord> changes;
    done = source.machine->WriteClosed(absl::Milliseconds(10), &changes);
    for (interfaces::SnapshotRecord& change : changes) {
      if (change.value) {
        snapshot.records[std::move(change.key)] = *std::move(change.value);
      } else {
        snapshot.records.erase(change.key);
      }
    }
  }
  source.machine.reset();
  return snapshot;
}

absl::StatusOr<RestoreSource> ReadBackupSource(storage::FileSystem* fs, const RestoreOptions& options) {
  if (fs->IsDirectory(options.backup)) return ReplayArchive(fs, options);
  SYNOD_ASSIGN_OR_RETURN(RestoreSource source, LoadBackupFile(fs, options.backup));
  if (options.to_time_ms || !CheckZxidReached(source, options).ok()) {
    return absl::OutOfRangeError(absl::StrCat(
        options.backup, " holds only the state of zxid ", source.machine->last_zxid().value(), " at ",
        RestoreTimeText(source.time_ms), "; other targets need the archive directory of `synod backup --follow`"));
  }
  return source;
}

}  // namespace synod::server
