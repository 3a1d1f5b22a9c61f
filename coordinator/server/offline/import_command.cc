#include "coordinator/server/offline/import_command.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/convert/convert.h"
#include "coordinator/migration/convert/findings.h"
#include "coordinator/migration/convert/ignored_keys.h"
#include "coordinator/raft/consensus/quorum.h"
#include "coordinator/runtime/process/properties.h"
#include "coordinator/runtime/program/config_file.h"
#include "coordinator/server/audit_log.h"
#include "coordinator/server/offline/founding.h"
#include "coordinator/server/offline/import_source.h"
#include "coordinator/server/offline/peer_probe.h"

namespace synod::server {
namespace {

constexpr char kImportOption[] = "--import-zookeeper";
constexpr char kImportLogOption[] = "--zookeeper-log-dir";

constexpr char kStepsAfterImport[] =
    "Each session has its full timeout to reconnect, from when the ensemble first serves.\n"
    "Keep ZooKeeper from starting again: it would accept clients and show them old data.\n";

template <typename... Parts>
void PrintImportLine(const Parts&... parts) {
  std::puts(Printable(absl::StrCat(parts...)).c_str());
  std::fflush(stdout);
}

migration::TargetLimits MigrationLimitsOf(const ServerConfig& config) {
  migration::TargetLimits limits;
  limits.min_session_timeout_ms = static_cast<uint32_t>(absl::ToInt64Milliseconds(config.session_timeout_min));
  limits.max_session_timeout_ms = static_cast<uint32_t>(absl::ToInt64Milliseconds(config.session_timeout_max));
  limits.max_data_bytes = config.max_data_bytes;
  limits.ttl_enabled = config.extended_types.value_or(true);
  if (config.sasl.mechanism.server != nullptr) limits.acl_schemes.emplace_back(access::kSaslScheme);
  const std::optional<tls::Settings>& tls = config.listener_security.client;
  if (tls && tls->client_auth != tls::ClientAuth::kNone) limits.acl_schemes.emplace_back(access::kX509Scheme);
  migration::EnsembleSettings ensemble = {.enforce_quota = config.enforce_quota.value_or(true),
                                          .skip_acl = config.skip_acl.value_or(false),
                                          .server_lines = config.membership};
  ensemble.client_addresses.push_back(HostPort(config.client_address, config.client_port));
  // Servers on different hosts nearly always share the clientPort.
  for (const auto& [id, line] : config.servers)
    ensemble.client_addresses.push_back(
        HostPort(line.host, line.client_port != 0 ? line.client_port : config.client_port));
  limits.ensemble = std::move(ensemble);
  return limits;
}

// The file's own lines count: the configuration may also have keys from JVM flags, which ZooKeeper obeys.
absl::StatusOr<std::vector<migration::Finding>> ExamineConfigFile(const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, runtime::ReadConfigFile(path));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<process::Property> lines, process::ParseProperties(text));
  std::map<std::string, std::string> keys;
  for (const process::Property& line : lines) keys[line.key] = line.value;
  return migration::ExamineKeys(keys);
}

// Used once. No file changes before Found.
class ImportRun {
 public:
  ImportRun(std::vector<ZooKeeperPaths> sources, ServerConfig config, bool dry_run)
      : sources_(std::move(sources)), config_(std::move(config)), dry_run_(dry_run) {}

  // Reads the sources, prints what it finds, and makes every check.
  absl::Status Prepare(const std::string& config_file) {
    SYNOD_RETURN_IF_ERROR(CheckImportPaths(sources_, config_));
    SYNOD_RETURN_IF_ERROR(CheckEmptyDataDirectory(config_, kImportOption));
    SYNOD_RETURN_IF_ERROR(CheckFounding(config_, {}));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<PeerProbe> peers, ProbePeers(config_));
    SYNOD_RETURN_IF_ERROR(CheckNoEnsembleAmong(peers, kImportOption));
    for (const std::string& address : FindOtherServersOnClientPorts(config_, peers))
      SYNOD_RETURN_IF_ERROR(RefuseRunning(absl::StrCat("a server answers at ", address)));
    for (const ZooKeeperPaths& paths : sources_) SYNOD_RETURN_IF_ERROR(Read(paths));
    PrintChoice();
    const std::vector<migration::Finding> findings = migration::Examine(image(), MigrationLimitsOf(config_));
    for (const migration::Finding& finding : findings) PrintImportLine(migration::FindingText(finding));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<migration::Finding> of_keys, ExamineConfigFile(config_file));
    for (const migration::Finding& finding : of_keys) PrintImportLine(migration::FindingText(finding));
    if (dry_run_) {
      for (const std::string& warning : config_.warnings) PrintImportLine("warning: configuration: ", warning);
    }
    if (!migration::AnyBlocking(findings)) return absl::OkStatus();
    return absl::FailedPreconditionError("Synod cannot hold this data; correct the errors above");
  }

  absl::Status Found() {
    SYNOD_ASSIGN_OR_RETURN(const storage::DirectoryLocks locks, LockDataDirectory(config_));
    SYNOD_RETURN_IF_ERROR(CheckEmptyDataDirectory(config_, kImportOption));  // again, under the lock
    audit::Record record{.operation = "importZooKeeper",
                         .resource = newest_->data_dir,
                         .detail = absl::StrCat(image().nodes().size(), " znodes and ", image().sessions().size(),
                                                " sessions, with ZooKeeper's ACLs"),
                         .zxid = newest_->zxid()};
    return RunAudited(config_, std::move(record), [&] { return WriteImportedState(locks); });
  }

 private:
  const zkdata::Image& image() const { return newest_->loaded.image; }

  // A dry run is a rehearsal, so it may read the files of a running server.
  absl::Status RefuseRunning(const std::string& evidence) const {
    const std::string text = absl::StrCat("ZooKeeper is still running (", evidence, "); stop all of its servers");
    if (!dry_run_) return absl::FailedPreconditionError(absl::StrCat(text, ", or later writes would be lost"));
    PrintImportLine("warning: ", text, " before the import");
    return absl::OkStatus();
  }

  absl::Status Read(const ZooKeeperPaths& paths) {
    SYNOD_ASSIGN_OR_RETURN(ImportSource source, ReadImportSource(paths));
    const zkdata::LoadedDirectory& loaded = source.loaded;
    PrintImportLine("source: ", paths.data_dir);
    PrintImportLine("  read: ", loaded.snapshot.empty() ? "no snapshot" : loaded.snapshot, " and ", loaded.replayed,
                    " transactions");
    PrintImportLine("  state: ", loaded.current_epoch ? absl::StrCat("epoch ", *loaded.current_epoch) : "standalone",
                    ", zxid 0x", absl::Hex(loaded.image.zxid()), ", ", loaded.image.nodes().size(), " znodes, ",
                    loaded.image.sessions().size(), " sessions");
    PrintImportLine("  digest: ", loaded.digest_verified ? "equal to ZooKeeper's" : "not available for comparison");
    for (const std::string& note : loaded.notes) PrintImportLine("  note: ", note);
    if (!source.in_use.empty()) SYNOD_RETURN_IF_ERROR(RefuseRunning(source.in_use));
    if (newest_) SYNOD_RETURN_IF_ERROR(CheckSameHistory(*newest_, source));
    if (!newest_ || source.NewerThan(*newest_)) newest_ = std::move(source);
    return absl::OkStatus();
  }

  void PrintChoice() const {
    PrintImportLine(dry_run_ ? "would import " : "importing ", newest_->data_dir,
                    sources_.size() > 1 ? ", the most recent" : "", "; zxids continue after 0x",
                    absl::Hex(newest_->zxid()));
    if (!newest_->loaded.current_epoch) return;
    const size_t voters = SourceVoters();
    if (sources_.size() >= std::max<size_t>(consensus::Majority(voters), 2)) return;
    PrintImportLine("warning: only ",
                    sources_.size() == 1 ? "one server of an ensemble was"
                                         : absl::StrCat(sources_.size(), " of ", voters, " voters were"),
                    " read, so the last acknowledged writes may be missing. Copy the directories of a majority of the ",
                    "voters here, and repeat ", kImportOption, " for each.");
  }

  // From /zookeeper/config. ZooKeeper 3.4 has none, and then the server lines of the file stand in.
  size_t SourceVoters() const {
    size_t voters = 0;
    const auto config = image().nodes().find("/zookeeper/config");
    const std::string lines = config == image().nodes().end() ? "" : config->second.data.value_or("");
    for (size_t at = 0; (at = lines.find(":participant", at)) != std::string::npos; ++at) ++voters;
    if (voters > 0) return voters;
    const auto votes = [](const node::Seed& seed) { return seed.role == consensus::MemberRole::kVoter; };
    return static_cast<size_t>(std::count_if(config_.seeds.begin(), config_.seeds.end(), votes));
  }

  absl::Status WriteImportedState(const storage::DirectoryLocks& locks) {
    const int64_t zxid = newest_->zxid();
    SYNOD_ASSIGN_OR_RETURN(
        const migration::Snapshot snapshot,
        migration::ToSnapshot(std::move(newest_->loaded.image), zxid, absl::ToUnixMillis(absl::Now())));
    const auto records = [&snapshot](interfaces::RecordSink* sink) { return snapshot.Deliver(sink); };
    SYNOD_ASSIGN_OR_RETURN(const Founded founded, FoundEnsemble(config_, locks, {}, snapshot.meta, {}, records));
    std::printf("\n%s%s", kStepsAfterImport, NextSteps(config_, {}, founded).c_str());
    return absl::OkStatus();
  }

  const std::vector<ZooKeeperPaths> sources_;
  const ServerConfig config_;
  const bool dry_run_;
  std::optional<ImportSource> newest_;
};

absl::StatusOr<std::vector<ZooKeeperPaths>> ParseImportSources(const runtime::Arguments& arguments) {
  const std::vector<std::string> data_dirs = arguments.Values(kImportOption);
  const std::vector<std::string> log_dirs = arguments.Values(kImportLogOption);
  if (!log_dirs.empty() && log_dirs.size() != data_dirs.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("give one ", kImportLogOption, " for each ", kImportOption, ", in the same order, or none"));
  }
  std::vector<ZooKeeperPaths> sources;
  for (size_t i = 0; i < data_dirs.size(); ++i) {
    if (data_dirs[i].empty() || (!log_dirs.empty() && log_dirs[i].empty()))
      return absl::InvalidArgumentError("the name of a ZooKeeper directory is empty");
    sources.push_back({data_dirs[i], log_dirs.empty() ? "" : log_dirs[i]});
  }
  return sources;
}

absl::StatusOr<int> RunImport(const runtime::Arguments& arguments) {
  SYNOD_ASSIGN_OR_RETURN(const std::string config_file, arguments.ConfigFile());
  SYNOD_ASSIGN_OR_RETURN(std::vector<ZooKeeperPaths> sources, ParseImportSources(arguments));
  absl::StatusOr<ServerConfig> config = LoadConfig(config_file);
  if (!config.ok()) return runtime::Fail(config.status());
  const bool dry_run = arguments.Has("--dry-run");
  ImportRun run(std::move(sources), *std::move(config), dry_run);
  if (const absl::Status prepared = run.Prepare(config_file); !prepared.ok())
    return runtime::Fail({prepared.code(), absl::StrCat(prepared.message(), ". Nothing was changed.")});
  if (dry_run) {
    PrintImportLine("This was a dry run. Nothing was changed.");
    return runtime::kExitSuccess;
  }
  const absl::Status founded = run.Found();
  return founded.ok() ? runtime::kExitSuccess : runtime::Fail(founded);
}

}  // namespace

runtime::Mode ImportZooKeeperMode() {
  constexpr auto kRepeated = runtime::Option::Kind::kRepeatedValue;
  return {"--import-zookeeper DATADIR [--zookeeper-log-dir DIR] [--dry-run] FILE",
          "Found a new ensemble from the snapshots and transaction logs of a stopped ZooKeeper 3.4 to 3.9, with\n"
          "every znode, Stat field and session. DATADIR is ZooKeeper's dataDir and DIR its dataLogDir; they are\n"
          "only read, so FILE needs a new dataDir. Repeat both options for the other servers' directories: the\n"
          "most recent is imported. Run it on one host; the others join with empty data directories.\n"
          "--dry-run verifies the files and reports what would not be migrated, but changes nothing.",
          {{kImportOption, kRepeated}, {kImportLogOption, kRepeated}, {"--dry-run"}},
          RunImport};
}

}  // namespace synod::server
