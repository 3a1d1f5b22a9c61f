#include "coordinator/server/disk.h"

#include <algorithm>
#include <future>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/base/system_regions.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/raft/storage/checked_read.h"
#include "coordinator/raft/storage/side_file.h"
#include "coordinator/server/startup_members.h"

namespace synod::server {
namespace {

using interfaces::SnapshotMeta;

constexpr uint64_t kPrefaultFromBytes = 64 << 20;  // of the snapshot; a smaller one needs few regions

class LoaderSink final : public interfaces::RecordSink {
 public:
  explicit LoaderSink(interfaces::StateLoader* loader) : loader_(loader) {}
  absl::Status Add(std::string_view key, std::string_view value) override { return loader_->Add(key, value); }

 private:
  interfaces::StateLoader* loader_;
};

class Opener {
 public:
  Opener(const ServerConfig& config, const DiskDependencies& deps) : config_(config), deps_(deps) {}

  absl::StatusOr<Disk> Open() {
    storage::DataDirectoryOptions options;
    options.data_dir = config_.data_dir;
    options.data_log_dir = config_.data_log_dir;
    options.server = config_.id;
    options.reserve_bytes = config_.disk_reserve_bytes;
    SYNOD_ASSIGN_OR_RETURN(disk_.directory, storage::DataDirectory::Open(deps_.fs, options, deps_.random));
    SYNOD_RETURN_IF_ERROR(CheckLineage());
    if (disk_.directory->state() != storage::DataState::kWiped) SYNOD_RETURN_IF_ERROR(OpenSnapshots());
    absl::Status loaded = absl::OkStatus();
    if (disk_.directory->state() != storage::DataState::kWiped) {
      // Reading the log waits for the disk, loading the snapshot for the processor.
      StartLogScan();
      loaded = LoadSnapshot();
      if (absl::IsDataLoss(loaded)) loaded = LoadSnapshotAgain();
    }
    for (const std::string& note : disk_.directory->notes()) SLOG_WARN("data directory: {}", note);
    if (!loaded.ok() && !absl::IsDataLoss(loaded)) return loaded;
    if (!loaded.ok() || disk_.directory->state() == storage::DataState::kWiped)
      SYNOD_RETURN_IF_ERROR(StartOver(loaded));
    SYNOD_RETURN_IF_ERROR(OpenLog());
    const StorageId id = disk_.directory->identity().storage;
    SYNOD_ASSIGN_OR_RETURN(disk_.history, storage::SideFile::History(deps_.fs, config_.data_dir, id).Read());
    SYNOD_ASSIGN_OR_RETURN(disk_.accepted_losses, storage::SideFile::Losses(deps_.fs, config_.data_dir, id).Read());
    SYNOD_RETURN_IF_ERROR(CheckStartupMembers(config_, deps_.fs, &disk_));
    return std::move(disk_);
  }

 private:
  // M8
  absl::Status CheckLineage() const {
    const storage::DataDirectory& directory = *disk_.directory;
    if (config_.lineage == EnsembleId(0) || directory.state() != storage::DataState::kJoined) return absl::OkStatus();
    const EnsembleId found = directory.lineage().IdOr(directory.ensemble());
    if (found == config_.lineage) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrFormat("ensembleId is %016x, but the data in %s belongs to lineage %016x; correct the key or dataDir, "
                        "or set the data aside with --rejoin",
                        config_.lineage.value(), config_.data_dir, found.value()));
  }

  // Leaves the store closed and the directory wiped if the store is gone or another's.
  absl::Status OpenSnapshots() {
    storage::DataDirectory& directory = *disk_.directory;
    storage::SnapshotStoreOptions options;
    options.directory = directory.snapshot_directory();
    options.identity = {directory.identity().storage, directory.ensemble()};
    options.create = !directory.hard_state()->state().snapshot_created;
    auto store = storage::RocksDbSnapshotStore::Open(options, deps_.loop);
    if (absl::IsNotFound(store.status())) {
      directory.CheckSnapshot(std::nullopt);
      return absl::OkStatus();
    }
    if (absl::IsFailedPrecondition(store.status())) {
      SLOG_ERROR("{}", std::string(store.status().message()));
      directory.CheckSnapshot(StorageId(0));  // of another storage, whichever
      return absl::OkStatus();
    }
    SYNOD_RETURN_IF_ERROR(store.status());
    disk_.snapshots = *std::move(store);
    directory.CheckSnapshot(directory.identity().storage);
    return directory.hard_state()->state().snapshot_created ? absl::OkStatus() : directory.SnapshotCreated();
  }

  absl::Status LoadSnapshot() {
    statemachine::StateMachineOptions options;
    options.dispose = deps_.dispose;
    options.watch_window_bytes = config_.watch_window_bytes;
    disk_.state_machine = std::make_unique<statemachine::StateMachine>(std::move(options));
    SYNOD_RETURN_IF_ERROR(disk_.snapshots->damage());
    std::optional<SnapshotMeta> meta = disk_.snapshots->meta();
    if (!meta) return absl::OkStatus();
    std::unique_ptr<interfaces::StateLoader> loader = disk_.state_machine->NewLoader();
    LoaderSink sink(loader.get());
    std::optional<RegionPrefaulter> prefaulter;
    if (disk_.snapshots->bytes_on_disk() >= kPrefaultFromBytes) prefaulter.emplace();
    SYNOD_RETURN_IF_ERROR(disk_.snapshots->Load(&sink));
    SYNOD_RETURN_IF_ERROR(loader->Finish(*meta));
    disk_.state_machine->Install(std::move(loader), *meta);
    SLOG_INFO("loaded the snapshot at index {} with {} znodes", meta->index.value(),
              disk_.state_machine->tree().node_count());
    return absl::OkStatus();
  }

  // D14: RocksDB reports a short read as corruption. Damage counts only if the files can be read and it shows twice.
  absl::Status LoadSnapshotAgain() {
    disk_.snapshots.reset();
    SYNOD_RETURN_IF_ERROR(storage::CheckReadable(deps_.fs, disk_.directory->snapshot_directory()));
    SYNOD_RETURN_IF_ERROR(OpenSnapshots());
    return disk_.snapshots == nullptr ? absl::OkStatus() : LoadSnapshot();
  }

  // Then nobody can lead, and give this server what it lost.
  bool OnlyVoter() const {
    return std::none_of(config_.seeds.begin(), config_.seeds.end(), [this](const node::Seed& seed) {
      return seed.server != config_.id && seed.role == consensus::MemberRole::kVoter;
    });
  }

  absl::Status StartOver(const absl::Status& damage) {
    std::string what = damage.ok() ? absl::StrCat("part of this server's data is missing: ",
                                                  absl::StrJoin(disk_.directory->notes(), "; "))
                                   : absl::StrCat("the snapshot is damaged: ", damage.message());
    // With ensembleId it only ever joins, so it may wait for the servers that were added since its file was written.
    const bool only_joins = config_.lineage != EnsembleId(0) && ListensForPeers(config_);
    if (OnlyVoter() && !config_.form_without_peers && !only_joins) {
      return absl::FailedPreconditionError(absl::StrCat(
          what, ". There is no other voter to recover it from. Restore ", config_.data_dir,
          "/synod from a backup with --restore, or set it aside with --rejoin and start empty with --bootstrap",
          config_.reconfig_enabled
              ? ". If servers were added since the configuration file was written, do neither: set ensembleId or add "
                "their server.N lines, and start this server again"
              : ""));
    }
    SLOG_ERROR("{}. Starting with empty storage; the remaining files are kept in {}/synod.wiped-N", what,
               config_.data_dir);
    disk_.snapshots.reset();
    if (scan_.valid()) (void)scan_.get();  // of the files that are moved aside now
    SYNOD_RETURN_IF_ERROR(disk_.directory->StartOver(deps_.random));
    SYNOD_RETURN_IF_ERROR(OpenSnapshots());
    StartLogScan();
    return LoadSnapshot();
  }

  // On a thread of its own, which OpenLog waits for. Nothing changes the hard state meanwhile.
  void StartLogScan() {
    storage::DataDirectory& directory = *disk_.directory;
    scan_ = std::async(std::launch::async,
                       [fs = deps_.fs, path = directory.log_directory(), state = directory.hard_state()->state()] {
                         return storage::ScanLogDirectory(fs, path, state, true);
                       });
  }

  absl::Status OpenLog() {
    storage::DataDirectory& directory = *disk_.directory;
    storage::SnapshotPoint point;
    point.configuration = directory.founding();
    if (std::optional<SnapshotMeta> meta = disk_.snapshots->meta())
      point = {meta->index, meta->term, meta->configuration};
    storage::LogOptions options;
    options.directory = directory.log_directory();
    options.segment_bytes = config_.log_segment_bytes;
    options.retain_bytes = config_.log_retain_bytes;
    options.close_segment = deps_.close_segment;
    // Enough to reuse all segments of the longest snapshot interval: a sync into a new file also writes its metadata.
    if (deps_.fs->FreeSpace(options.directory).value_or(0) / options.segment_bytes >= 64) options.spare_segments = 5;
    options.on_disk_full = [reserve = directory.reserve()] {
      bool released = reserve->Release();
      if (released)
        SLOG_WARN("the disk is full, so the reserve file was deleted to keep the log writable; free some disk space");
      return released;
    };
    absl::StatusOr<storage::ScannedLog> scan = scan_.get();
    auto log = scan.ok() ? storage::LogFiles::Open(deps_.fs, options, directory.hard_state(), deps_.syncs, point,
                                                   *std::move(scan))
                         : scan.status();
    if (absl::IsDataLoss(log.status())) {
      return absl::DataLossError(
          OnlyVoter()
              ? absl::StrCat(log.status().message(), ". Restore the file: there is no other voter to recover it from")
              : absl::StrCat(log.status().message(), ". Restore the file, or move ", directory.log_directory(),
                             " away and restart; the server then copies all data from the leader"));
    }
    SYNOD_RETURN_IF_ERROR(log.status());
    disk_.log = *std::move(log);
    for (const std::string& note : disk_.log->notes()) SLOG_WARN("log: {}", note);
    const consensus::RecoveredLog& found = disk_.log->recovered();
    if (found.last < found.first) {
      SLOG_INFO("opened an empty log; its next entry is {}", found.first.value());
    } else {
      SLOG_INFO("opened the log with entries {} to {}, committed at least up to {}", found.first.value(),
                found.last.value(), found.commit.value());
    }
    return absl::OkStatus();
  }

  const ServerConfig& config_;
  const DiskDependencies& deps_;
  Disk disk_;
  std::future<absl::StatusOr<storage::ScannedLog>> scan_;  // waits for its thread when it goes
};

}  // namespace

absl::StatusOr<Disk> OpenDisk(const ServerConfig& config, const DiskDependencies& dependencies) {
  return Opener(config, dependencies).Open();
}

absl::Status SaveFounding(const ServerConfig& config, storage::FileSystem* fs, EnsembleId ensemble,
                          const consensus::Configuration& configuration, Disk* disk) {
  const consensus::Identity self = disk->directory->identity();
  if (disk->directory->was_wiped() && configuration.IsVoter(self) && ensemble == node::FoundingId(configuration)) {
    disk->accepted_losses = storage::WithLoss(
        disk->accepted_losses, SystemClock().WallMillis(),
        "formWithoutPeers an empty ensemble was formed after this server's data was lost or set aside");
    SYNOD_RETURN_IF_ERROR(storage::SideFile::Losses(fs, config.data_dir, self.storage).Write(disk->accepted_losses));
  }
  SYNOD_RETURN_IF_ERROR(disk->directory->SaveFounding(ensemble, configuration));
  return disk->snapshots->SetEnsemble(ensemble);
}

uint64_t EstimateSnapshotBytes(const statemachine::StateMachine& machine) {
  constexpr uint64_t kBytesPerZnode = 24;  // besides its path and data
  const tree::DataTree& znodes = machine.tree();
  // The tree's memory says little, because it does not shrink when znodes are deleted.
  return machine.memory_bytes() - znodes.memory_bytes() + znodes.data_bytes() + kBytesPerZnode * znodes.node_count();
}

}  // namespace synod::server
