#include "coordinator/server/offline/founding.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/base/system_random.h"
#include "coordinator/raft/consensus/quorum.h"
#include "coordinator/raft/storage/data_directory.h"
#include "coordinator/raft/storage/rocksdb_snapshot.h"
#include "coordinator/raft/storage/side_file.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/process/worker_thread.h"
#include "coordinator/server/config/server_list.h"
#include "coordinator/server/offline/peer_probe.h"
#include "coordinator/server/service/leader/founding_state.h"

namespace synod::server {
namespace {

storage::DataPaths DataPathsOf(const ServerConfig& config) { return {config.data_dir, config.data_log_dir}; }

absl::StatusOr<storage::StoredState> ReadPresentHardState(const ServerConfig& config) {
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const auto store,
                         storage::HardStateStore::Load(&fs, config.data_dir + "/synod", /*mend=*/false));
  return store->state();
}

// An empty data directory with a new storage id.
absl::StatusOr<std::unique_ptr<storage::DataDirectory>> OpenStagedDirectory(storage::FileSystem* fs,
                                                                            const storage::DataPaths& staged,
                                                                            ServerId server) {
  Random random(SystemRandom());
  return storage::DataDirectory::Open(
      fs, {.data_dir = staged.data_dir, .data_log_dir = staged.data_log_dir, .server = server, .reserve_bytes = 0},
      &random);
}

// D16: the staged directory lists the losses of the one that it replaces, and `loss` if that is not empty.
absl::Status WriteAcceptedLosses(storage::FileSystem* fs, const ServerConfig& config, const storage::DataPaths& staged,
                                 StorageId id, const std::string& loss) {
  std::string losses;
  // A restore needs nothing from the old directory, so it may be unreadable.
  if (const absl::StatusOr<storage::StoredState> old = ReadPresentHardState(config); old.ok())
    losses = storage::SideFile::Losses(fs, config.data_dir, old->identity.storage).Read().value_or("");
  if (!loss.empty()) losses = storage::WithLoss(losses, SystemClock().WallMillis(), loss);
  return losses.empty() ? absl::OkStatus() : storage::SideFile::Losses(fs, staged.data_dir, id).Write(losses);
}

class InstallerSink final : public interfaces::RecordSink {
 public:
  explicit InstallerSink(interfaces::SnapshotInstaller* installer) : installer_(installer) {}
  absl::Status Add(std::string_view key, std::string_view value) override { return installer_->Add(key, value); }

 private:
  interfaces::SnapshotInstaller* const installer_;
};

absl::Status WriteFoundingSnapshot(storage::DataDirectory* directory, const service::FoundingState& state) {
  process::WorkerThread executor;
  storage::SnapshotStoreOptions options;
  options.directory = directory->snapshot_directory();
  options.identity = {directory->identity().storage, directory->ensemble()};
  options.create = true;
  SYNOD_ASSIGN_OR_RETURN(const auto store, storage::RocksDbSnapshotStore::Open(options, &executor));
  SYNOD_ASSIGN_OR_RETURN(const auto installer, store->BeginInstall(state.meta));
  InstallerSink sink(installer.get());
  SYNOD_RETURN_IF_ERROR(service::DeliverFoundingState(state, &sink));
  SYNOD_RETURN_IF_ERROR(installer->Finish());
  return directory->SnapshotCreated();
}

// The log stays empty; the first start makes it begin after the snapshot (D9).
absl::Status WriteFoundedDirectory(storage::FileSystem* fs, const storage::DataPaths& staged,
                                   const ServerConfig& config, EnsembleId ensemble, const interfaces::Lineage& lineage,
                                   const std::string& loss, service::FoundingState state) {
  SYNOD_ASSIGN_OR_RETURN(const auto directory, OpenStagedDirectory(fs, staged, config.id));
  for (const node::Seed& seed : config.seeds) {
    if (seed.server == config.id) state.meta.configuration.members = {{directory->identity(), seed.role, seed.address}};
  }
  storage::StoredState stored = directory->hard_state()->state();
  stored.vote.term = state.meta.term;
  stored.lineage = lineage;
  SYNOD_RETURN_IF_ERROR(directory->hard_state()->Save(stored));
  SYNOD_RETURN_IF_ERROR(directory->SaveFounding(ensemble, state.meta.configuration));
  SYNOD_RETURN_IF_ERROR(WriteFoundingSnapshot(directory.get(), state));
  SYNOD_RETURN_IF_ERROR(WriteAcceptedLosses(fs, config, staged, directory->identity().storage, loss));
  return WriteServers(fs, staged.data_dir, config.seeds);
}

bool HasSynodData(const ServerConfig& config) {
  storage::PosixFileSystem fs;
  return fs.Exists(config.data_dir + "/synod") || fs.Exists(config.data_log_dir + "/synod");
}

std::string SetAsideText(const std::vector<std::string>& paths) {
  if (paths.empty()) return "";
  return absl::StrCat("The previous data is kept in ", absl::StrJoin(paths, " and "), ".\n");
}

}  // namespace

absl::StatusOr<storage::DirectoryLocks> LockDataDirectory(const ServerConfig& config) {
  storage::PosixFileSystem fs;
  for (const std::string& directory : {config.data_dir, config.data_log_dir}) {
    if (config.make_directories || fs.IsDirectory(directory)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " is not a directory; create it, or set datadir.autocreate=true"));
  }
  return storage::LockDirectories(&fs, DataPathsOf(config));
}

absl::Status CheckFounding(const ServerConfig& config, const FoundingOptions& options) {
  if (config.observer) {
    return absl::FailedPreconditionError(absl::StrCat(
        "server ", ServerNumber(config.id), " is an observer and cannot found an ensemble; make it a participant"));
  }
  if (config.lineage != EnsembleId(0) && config.lineage != options.lineage) {
    return absl::FailedPreconditionError(absl::StrFormat(
        "ensembleId is %016x, but the new ensemble would %s; remove the key if that is intended",
        config.lineage.value(),
        options.lineage == EnsembleId(0) ? std::string("begin a new lineage")
                                         : absl::StrFormat("belong to lineage %016x", options.lineage.value())));
  }
  if (options.lineage == EnsembleId(0)) return absl::OkStatus();
  const absl::StatusOr<storage::StoredState> stored = ReadPresentHardState(config);
  const bool related = stored.ok() && stored->lineage.IdOr(stored->ensemble) == options.lineage;
  const Zxid known = related ? stored->lineage.newest_floor() : Zxid(0);
  if (options.floor > known) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrFormat("the new ensemble would begin at zxid %d, but an earlier one of its lineage began at %d; correct "
                      "this host's clock, or pass a higher --min-zxid",
                      options.floor.value(), known.value()));
}

// A server that was started and is still waiting for an ensemble has a directory, but no data.
absl::Status CheckEmptyDataDirectory(const ServerConfig& config, const char* option) {
  storage::PosixFileSystem fs;
  for (const std::string& directory : {config.data_dir, config.data_log_dir}) {
    if (!fs.IsDirectory(directory + "/version-2")) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        directory, " is not empty: it holds ZooKeeper's data (version-2); set dataDir and dataLogDir to empty ones"));
  }
  if (!HasSynodData(config)) return absl::OkStatus();
  const absl::StatusOr<storage::StoredState> stored = ReadPresentHardState(config);
  if (stored.ok() && stored->ensemble == EnsembleId(0)) return absl::OkStatus();
  const std::string what = stored.ok() ? absl::StrFormat("it belongs to ensemble %016x", stored->ensemble.value())
                                       : absl::StrCat("its data cannot be read (", stored.status().message(), ")");
  return absl::FailedPreconditionError(absl::StrCat(config.data_dir, " is not empty: ", what,
                                                    ". Start the server without ", option,
                                                    ", or set the data aside with --rejoin first"));
}

absl::Status CheckNoEnsembleAmong(const std::vector<PeerProbe>& peers, const char* option) {
  for (const PeerProbe& peer : peers) {
    if (peer.refused) {
      return absl::FailedPreconditionError(
          absl::StrFormat("server %d at %s is running and may belong to an ensemble, but cannot be asked: %s",
                          ServerNumber(peer.server), peer.address, peer.error));
    }
    if (peer.ensemble == EnsembleId(0)) continue;
    return absl::FailedPreconditionError(
        absl::StrFormat("server %d at %s already belongs to ensemble %016x; start this server without %s to "
                        "join it",
                        ServerNumber(peer.server), peer.address, peer.ensemble.value(), option));
  }
  return absl::OkStatus();
}

absl::StatusOr<Founded> FoundEnsemble(const ServerConfig& config, const storage::DirectoryLocks& /*locks*/,
                                      const FoundingOptions& options, const interfaces::SnapshotMeta& meta,
                                      std::map<std::string, std::string> records, service::RecordSource bulk) {
  SYNOD_RETURN_IF_ERROR(CheckFounding(config, options));
  Founded founded;
  while (founded.ensemble == EnsembleId(0)) founded.ensemble = EnsembleId(SystemRandom());
  interfaces::Lineage lineage;
  if (options.lineage != EnsembleId(0)) {
    lineage.id = options.lineage;
    lineage.floor = options.floor;
  }
  founded.lineage = lineage.IdOr(founded.ensemble);
  const auto votes = [](const node::Seed& seed) { return seed.role == consensus::MemberRole::kVoter; };
  founded.voters_needed =
      consensus::Majority(static_cast<size_t>(std::count_if(config.seeds.begin(), config.seeds.end(), votes)));
  const service::FoundingPlan plan{.membership = config.membership,
                                   .voters_needed = founded.voters_needed,
                                   .fence_wait = options.fence_wait,
                                   .wall_ms = SystemClock().WallMillis()};
  SYNOD_ASSIGN_OR_RETURN(service::FoundingState state,
                         service::MakeFoundingState({meta, std::move(records), std::move(bulk)}, plan));
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const storage::DataPaths staged, storage::BeginSwap(&fs, DataPathsOf(config)));
  SYNOD_RETURN_IF_ERROR(
      WriteFoundedDirectory(&fs, staged, config, founded.ensemble, lineage, options.loss, std::move(state)));
  SYNOD_ASSIGN_OR_RETURN(founded.set_aside, storage::CommitSwap(&fs, DataPathsOf(config)));
  return founded;
}

std::string NextSteps(const ServerConfig& config, const FoundingOptions& options, const Founded& founded) {
  std::string text = absl::StrFormat("Founded ensemble %016x in %s.\n%s", founded.ensemble.value(), config.data_dir,
                                     SetAsideText(founded.set_aside));
  absl::StrAppend(&text, config.seeds.size() == 1
                             ? "Start this server.\n"
                             : "Do not repeat this command on another host. Start this server, and start the others\n"
                               "with empty data directories; `synod-coordinator --rejoin FILE` sets old data aside.\n");
  const bool waits = options.fence_wait > absl::ZeroDuration();
  if (founded.voters_needed > 1 || waits) {
    absl::StrAppend(
        &text, "The ensemble serves clients ", waits ? absl::FormatDuration(options.fence_wait) + " after " : "once ",
        founded.voters_needed > 1 ? absl::StrCat(founded.voters_needed, " voters have joined") : "it starts", ".\n");
  }
  if (config.lineage == EnsembleId(0)) {
    absl::StrAppendFormat(&text, "Add this line to the configuration of every server:\nensembleId=%016x\n",
                          founded.lineage.value());
  }
  return text;
}

absl::StatusOr<std::string> Bootstrap(const ServerConfig& config) {
  FoundingOptions options;
  SYNOD_ASSIGN_OR_RETURN(const storage::DirectoryLocks locks, LockDataDirectory(config));
  SYNOD_RETURN_IF_ERROR(CheckEmptyDataDirectory(config, "--bootstrap"));
  SYNOD_RETURN_IF_ERROR(CheckFounding(config, options));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<PeerProbe> peers, ProbePeers(config));
  SYNOD_RETURN_IF_ERROR(CheckNoEnsembleAmong(peers, "--bootstrap"));
  if (const absl::StatusOr<storage::StoredState> present = ReadPresentHardState(config);
      present.ok() && present->was_wiped)
    options.loss = "bootstrap an empty ensemble was created after this server's data was lost or set aside";
  SYNOD_ASSIGN_OR_RETURN(const Founded founded, FoundEnsemble(config, locks, options, {}, {}));
  return NextSteps(config, options, founded);
}

absl::StatusOr<std::string> Rejoin(const ServerConfig& config) {
  SYNOD_ASSIGN_OR_RETURN(const storage::DirectoryLocks locks, LockDataDirectory(config));
  const absl::StatusOr<storage::StoredState> present = ReadPresentHardState(config);
  if (!HasSynodData(config) || (present.ok() && present->ensemble == EnsembleId(0)))
    return absl::StrCat(config.data_dir, " belongs to no ensemble; nothing was changed.\n");
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const storage::DataPaths staged, storage::BeginSwap(&fs, DataPathsOf(config)));
  {
    SYNOD_ASSIGN_OR_RETURN(const auto directory, OpenStagedDirectory(&fs, staged, config.id));
    storage::StoredState stored = directory->hard_state()->state();
    stored.was_wiped = true;  // D10: it never forms an ensemble
    SYNOD_RETURN_IF_ERROR(directory->hard_state()->Save(stored));
    std::string loss;
    if (present.ok() && present->diverged_at != LogIndex(0)) {
      loss = absl::StrCat("rejoin committed writes that the other servers lack (found at log index ",
                          present->diverged_at.value(), ") were set aside in the newest ", config.data_dir,
                          "/synod.superseded-*");
    }
    SYNOD_RETURN_IF_ERROR(WriteAcceptedLosses(&fs, config, staged, stored.identity.storage, loss));
  }
  SYNOD_RETURN_IF_ERROR(WriteServers(&fs, staged.data_dir, config.seeds));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> set_aside, storage::CommitSwap(&fs, DataPathsOf(config)));
  return absl::StrCat(SetAsideText(set_aside),
                      "Start this server; it joins the ensemble of its peers and copies their data.\n",
                      config.seeds.size() == 1 ? "The configuration lists no peers. If there are none, run --restore "
                                                 "or --bootstrap first; otherwise this server waits forever.\n"
                                               : "");
}

}  // namespace synod::server
