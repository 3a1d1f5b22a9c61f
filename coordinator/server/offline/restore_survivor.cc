// ReadSurvivorSource of restore_source.h.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/raft/storage/checked_read.h"
#include "coordinator/raft/storage/hard_state.h"
#include "coordinator/raft/storage/log_directory.h"
#include "coordinator/raft/storage/log_recovery.h"
#include "coordinator/raft/storage/record_io.h"
#include "coordinator/raft/storage/rocksdb_read_only.h"
#include "coordinator/server/offline/restore_source.h"

namespace synod::server {
namespace {

class SurvivorSink final : public interfaces::RecordSink {
 public:
  explicit SurvivorSink(interfaces::StateLoader* loader) : loader_(loader) {}
  absl::Status Add(std::string_view key, std::string_view value) override { return loader_->Add(key, value); }

 private:
  interfaces::StateLoader* const loader_;
};

// Used once.
class SurvivorReader {
 public:
  SurvivorReader(storage::FileSystem* fs, const ServerConfig& config)
      : fs_(fs), config_(config), home_(config.data_dir + "/synod"), log_(config.data_log_dir + "/synod/log") {}

  absl::StatusOr<RestoreSource> Read() {
    SYNOD_RETURN_IF_ERROR(ReadHardState());
    absl::Status loaded = LoadSnapshot();
    if (!loaded.ok() && !absl::IsDataLoss(loaded) && !absl::IsNotFound(loaded)) return loaded;
    SYNOD_RETURN_IF_ERROR(ScanLog());
    const storage::SnapshotPoint point{source_.last.index, source_.last.term, source_.configuration};
    SYNOD_ASSIGN_OR_RETURN(const storage::Recovery recovery, storage::RecoverLog(records_, stored_, point));
    if (!loaded.ok() && stored_.snapshot_created) {
      const std::string problem = absl::StrCat("the snapshot in ", home_, " cannot be read (", loaded.message(), ")");
      if (!recovery.good.contains(LogIndex(1)))
        return absl::DataLossError(problem + ", and the log does not begin at entry 1; use --restore with a backup");
      source_.notes.push_back(problem + "; the state is rebuilt from the log");
    }
    SYNOD_RETURN_IF_ERROR(Replay(recovery));
    if (source_.machine->last_zxid() == Zxid(0)) {
      return absl::NotFoundError(absl::StrCat(home_, " holds no readable write; use --recover on another server, or ",
                                              "--restore with a backup"));
    }
    if (!source_.configuration.IsVoter(stored_.identity))
      source_.notes.emplace_back("this server was not a voter, so it may be far behind");
    return std::move(source_);
  }

 private:
  absl::Status ReadHardState() {
    const auto loaded = storage::HardStateStore::Load(fs_, home_, /*mend=*/false);
    if (absl::IsNotFound(loaded.status()) || (loaded.ok() && (*loaded)->state().ensemble == EnsembleId(0))) {
      return absl::NotFoundError(absl::StrCat(config_.data_dir, " holds no data of an ensemble; use --recover on a ",
                                              "server that kept its disk, or --restore with a backup"));
    }
    SYNOD_RETURN_IF_ERROR(loaded.status());
    stored_ = (*loaded)->state();
    source_.ensemble = stored_.ensemble;
    source_.lineage = stored_.lineage;
    source_.configuration = stored_.founding;
    source_.origin = absl::StrCat(home_, ", the data of server ", ServerNumber(stored_.identity.server));
    return absl::OkStatus();
  }

  absl::Status LoadSnapshot() {
    const std::string directory = home_ + "/snapshot";
    const StorageId id = stored_.identity.storage;
    SYNOD_RETURN_IF_ERROR(storage::CheckReadable(fs_, directory));  // D14
    std::unique_ptr<interfaces::StateLoader> loader = source_.machine->NewLoader();
    SurvivorSink sink(loader.get());
    SYNOD_ASSIGN_OR_RETURN(const auto meta, storage::ReadSnapshotStore(directory, id, &sink));
    if (!meta) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(loader->Finish(*meta));
    source_.machine->Install(std::move(loader), *meta);
    source_.base = [directory, id](interfaces::RecordSink* to) {
      return storage::ReadSnapshotStore(directory, id, to).status();
    };
    source_.last = {meta->term, meta->index};
    source_.configuration = meta->configuration;
    return absl::OkStatus();
  }

  std::string LogFile(uint64_t segment) const {
    return log_ + "/" + (segment == storage::kRepairSegment ? storage::kRepairName : storage::SegmentName(segment));
  }

  absl::Status ScanLog() {
    absl::StatusOr<storage::ScannedLog> scan = storage::ScanLogDirectory(fs_, log_, stored_, /*writable=*/false);
    if (scan.ok()) {
      records_ = std::move(scan->records);
      return absl::OkStatus();
    }
    if (!absl::IsDataLoss(scan.status()) && !absl::IsNotFound(scan.status())) return scan.status();
    source_.damage.push_back(absl::StrCat("the log in ", log_, " is incomplete: ", scan.status().message()));
    if (!fs_->IsDirectory(log_)) return absl::OkStatus();
    // Every record proves itself, so the files that are left can be used.
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, storage::ListChecked(fs_, log_));
    std::vector<uint64_t> segments;
    if (fs_->Exists(LogFile(storage::kRepairSegment))) segments.push_back(storage::kRepairSegment);
    for (const std::string& name : names) {
      const std::optional<uint64_t> number = storage::ParseSegmentName(name);
      if (number && *number >= stored_.base_segment) segments.push_back(*number);
    }
    for (const uint64_t segment : segments) {
      SYNOD_ASSIGN_OR_RETURN(const std::string bytes, storage::ReadChecked(fs_, LogFile(segment)));
      const uint64_t start = segment == storage::kRepairSegment ? 0 : storage::kSegmentHeaderBytes;
      storage::ScanRecords(bytes, start, segment, stored_.identity.storage, &records_);
    }
    return absl::OkStatus();
  }

  absl::StatusOr<consensus::Entry> ReadRecord(const storage::ScannedRecord& record) {
    if (file_ == nullptr || segment_ != record.segment) {
      segment_ = record.segment;
      SYNOD_ASSIGN_OR_RETURN(file_, storage::OpenChecked(fs_, LogFile(segment_), storage::OpenMode::kRead));
    }
    return storage::ReadEntry({file_.get(), segment_, record.offset, record.end() - record.offset},
                              record.header.index);
  }

  absl::Status Replay(const storage::Recovery& recovery) {
    for (auto next = recovery.good.upper_bound(source_.last.index);
         next != recovery.good.end() && next->first == source_.last.index + 1; ++next) {
      SYNOD_ASSIGN_OR_RETURN(const consensus::Entry entry, ReadRecord(records_[next->second]));
      SYNOD_RETURN_IF_ERROR(ReplayEntry(entry, Zxid(INT64_MAX), &source_));
    }
    const LogIndex last = source_.last.index;
    if (!recovery.log.damaged.empty() || source_.last < recovery.log.vote_end) {
      source_.damage.push_back(absl::StrCat("log entry ", last.value() + 1, " is damaged or missing; the log went up ",
                                            "to entry ", recovery.log.vote_end.index.value()));
    }
    if (last > recovery.log.commit) {
      source_.notes.push_back(absl::StrCat("the last ", last - recovery.log.commit, " log entries are not known to ",
                                           "be committed; they are kept, because they may have been acknowledged"));
    }
    return source_.time_ms == 0 ? FindSnapshotTime(recovery) : absl::OkStatus();
  }

  // That of its last command, if the log still has it.
  absl::Status FindSnapshotTime(const storage::Recovery& recovery) {
    for (auto it = recovery.good.rbegin(); it != recovery.good.rend(); ++it) {
      const storage::ScannedRecord& record = records_[it->second];
      if (it->first > source_.last.index || record.header.type != consensus::EntryType::kCommands) continue;
      SYNOD_ASSIGN_OR_RETURN(const consensus::Entry entry, ReadRecord(record));
      SYNOD_ASSIGN_OR_RETURN(const interfaces::CommandBatch batch, interfaces::DecodeBatch(*entry.payload));
      source_.time_ms = batch.times.wall_ms;
      return absl::OkStatus();
    }
    if (!source_.base) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(source_.time_ms, fs_->ModifiedMillis(home_ + "/snapshot/CURRENT"));
    return absl::OkStatus();
  }

  storage::FileSystem* const fs_;
  const ServerConfig& config_;
  const std::string home_;
  const std::string log_;
  storage::StoredState stored_;
  std::vector<storage::ScannedRecord> records_;
  std::unique_ptr<storage::File> file_;  // of segment_
  uint64_t segment_ = 0;
  RestoreSource source_;
};

}  // namespace

absl::StatusOr<RestoreSource> ReadSurvivorSource(storage::FileSystem* fs, const ServerConfig& config) {
  return SurvivorReader(fs, config).Read();
}

}  // namespace synod::server
