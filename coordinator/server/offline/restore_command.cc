#include "coordinator/server/offline/restore_command.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/audit_log.h"
#include "coordinator/server/offline/founding.h"
#include "coordinator/server/offline/restore_fencing.h"
#include "coordinator/server/offline/restore_options.h"
#include "coordinator/server/offline/restore_source.h"
#include "coordinator/state/statemachine/clock_floor.h"
#include "coordinator/state/statemachine/restore.h"

namespace synod::server {
namespace {

constexpr char kRevokedAccessWarning[] =
    "users, passwords and ACLs return to this state, so access that was revoked later may be back";

template <typename... Parts>
void PrintReportLine(const Parts&... parts) {
  std::puts(Printable(absl::StrCat(parts...)).c_str());
  std::fflush(stdout);
}

// What the directory that a restore replaces knows of the history that is given up.
struct ReplacedHistory {
  EnsembleId lineage;
  Zxid zxid;
  Zxid successor_floor;
  int64_t time_ms = 0;
  statemachine::Settings settings;
};

// Used once. No file changes before Found.
class RestoreRun {
 public:
  RestoreRun(RestoreOptions options, ServerConfig config) : options_(std::move(options)), config_(std::move(config)) {}

  // Reads and verifies the source, prints the plan, and makes every check.
  absl::Status Prepare() {
    SYNOD_RETURN_IF_ERROR(Lock());
    SYNOD_RETURN_IF_ERROR(ReadSource());
    PrintSource();
    SYNOD_RETURN_IF_ERROR(CheckLoss());
    SYNOD_ASSIGN_OR_RETURN(const std::vector<PeerProbe> probes, ProbeOldAndNewServers(config_, options_, source_));
    for (const PeerProbe& probe : probes) PrintProbe(probe);
    SYNOD_RETURN_IF_ERROR(CheckOldEnsemble(config_, options_, source_, probes));
    SYNOD_RETURN_IF_ERROR(Plan(probes));
    SYNOD_RETURN_IF_ERROR(CheckFounding(config_, founding_));
    PrintPlan();
    return absl::OkStatus();
  }

  absl::Status Found() {
    if (!locks_) {
      SYNOD_ASSIGN_OR_RETURN(locks_, LockDataDirectory(config_));
    }
    audit::Record record{.operation = recovering() ? "recover" : "restore",
                         .resource = source_.origin,
                         .detail = kRevokedAccessWarning,
                         .zxid = source_.machine->last_zxid().value()};
    return RunAudited(config_, std::move(record), [this] { return WriteRestoredState(); });
  }

 private:
  absl::Status WriteRestoredState() {
    SYNOD_RETURN_IF_ERROR(source_.machine->Restore(plan_));
    SYNOD_ASSIGN_OR_RETURN(RestoredSnapshot snapshot, TakeRestoredSnapshot(std::move(source_)));
    SYNOD_ASSIGN_OR_RETURN(const Founded founded,
                           FoundEnsemble(config_, *locks_, founding_, snapshot.meta, std::move(snapshot.records)));
    std::printf("\n%s", NextSteps(config_, founding_, founded).c_str());
    return absl::OkStatus();
  }

  bool recovering() const { return options_.backup.empty(); }
  EnsembleId lineage() const { return source_.lineage.IdOr(source_.ensemble); }

  // LockDataDirectory creates files and completes an interrupted swap, which a dry run must not do. Where no server has
  // run, it is left to Found, so that a refusal leaves nothing behind.
  absl::Status Lock() {
    const std::string path = config_.data_dir + "/synod.lock";
    if (!fs_.Exists(path)) return absl::OkStatus();
    absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = fs_.Lock(path);
    if (absl::IsFailedPrecondition(lock.status()))
      return absl::FailedPreconditionError(
          absl::StrCat("a server is running on ", config_.data_dir, "; stop it first"));
    SYNOD_ASSIGN_OR_RETURN(dry_run_lock_, std::move(lock));
    if (options_.dry_run) return absl::OkStatus();
    dry_run_lock_.reset();
    SYNOD_ASSIGN_OR_RETURN(locks_, LockDataDirectory(config_));
    return absl::OkStatus();
  }

  absl::Status ReadSource() {
    if (recovering()) {
      SYNOD_ASSIGN_OR_RETURN(source_, ReadSurvivorSource(&fs_, config_));
      return absl::OkStatus();
    }
    // First, so that only one state is in memory at a time. A restore needs nothing from it, so it may be unreadable.
    if (const absl::StatusOr<RestoreSource> old = ReadSurvivorSource(&fs_, config_); old.ok()) {
      replaced_ = {old->lineage.IdOr(old->ensemble), old->machine->last_zxid(), old->lineage.successor_floor,
                   old->time_ms, old->machine->settings()};
    }
    SYNOD_ASSIGN_OR_RETURN(source_, ReadBackupSource(&fs_, options_));
    return absl::OkStatus();
  }

  absl::Status CheckLoss() const {
    if (options_.accept_data_loss) return absl::OkStatus();
    if (!source_.damage.empty()) {
      return absl::DataLossError(absl::StrCat(absl::StrJoin(source_.damage, "; "),
                                              ". Use another survivor or a backup, or add --accept-data-loss to ",
                                              "recover the state up to log entry ", source_.last.index.value()));
    }
    if (!source_.lineage.superseded()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrFormat(
        "this server's ensemble was replaced by ensemble %016x; use --rejoin to join it, or add --accept-data-loss to "
        "give up all of its writes",
        source_.lineage.successor.value()));
  }

  // The highest zxid that this lineage is known to have reached.
  Zxid HighestKnownZxid(const std::vector<PeerProbe>& probes) const {
    Zxid highest = std::max(source_.machine->last_zxid(), source_.lineage.successor_floor);
    if (replaced_.lineage == lineage()) highest = std::max({highest, replaced_.zxid, replaced_.successor_floor});
    for (const PeerProbe& probe : probes) {
      if (probe.lineage.IdOr(probe.ensemble) == lineage())
        highest = std::max({highest, probe.lineage.floor, probe.lineage.successor_floor});
    }
    return highest;
  }

  // K7. A restore since the source's state has moved the counters too, so the new gap starts where that one ended.
  uint32_t ChooseGap(int64_t now_ms) const {
    uint64_t gap = statemachine::DefaultCounterGap(source_.time_ms, now_ms);
    const statemachine::Settings& ours = source_.machine->settings();
    const statemachine::Settings& theirs = replaced_.settings;
    if (replaced_.lineage == lineage() && theirs.restore_zxid > ours.restore_zxid) {
      const int64_t restored_ms = statemachine::kFloorEpochMs + theirs.restore_zxid / statemachine::kFloorZxidsPerMs;
      gap = std::max(gap, theirs.restore_gaps - std::min(theirs.restore_gaps, ours.restore_gaps) +
                              statemachine::DefaultCounterGap(restored_ms, now_ms));
    }
    return static_cast<uint32_t>(std::min<uint64_t>(gap, UINT32_MAX));
  }

  absl::Status Plan(const std::vector<PeerProbe>& probes) {
    const int64_t now_ms = absl::ToUnixMillis(absl::Now());
    plan_.floor = std::max(statemachine::ClockFloor(now_ms), options_.min_zxid);
    plan_.counter_gap = options_.counter_gap.value_or(ChooseGap(now_ms));
    if (const Zxid highest = HighestKnownZxid(probes); plan_.floor <= highest) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the zxid floor ", plan_.floor.value(), " is not above zxid ", highest.value(), ", which was already used; ",
          "correct this host's clock (", RestoreTimeText(now_ms), "), or set --min-zxid above every zxid in use"));
    }
    if (now_ms + absl::ToInt64Milliseconds(absl::Minutes(1)) < source_.time_ms)
      PrintReportLine("warning: this host's clock (", RestoreTimeText(now_ms), ") is behind the time of the state");
    const absl::Status fits = statemachine::CheckRestore(*source_.machine, plan_);
    if (absl::IsOutOfRange(fits))
      return absl::OutOfRangeError(absl::StrCat(fits.message(), "; choose a gap with --counter-gap"));
    SYNOD_RETURN_IF_ERROR(fits);
    if (const auto room = source_.machine->tree().FindCounterRoom(); plan_.counter_gap > room.gap / 2) {
      PrintReportLine("warning: after a counter gap of ", plan_.counter_gap, ", a version or sequence number of ",
                      room.path, " overflows in ", room.gap - plan_.counter_gap,
                      " changes; consider a smaller --counter-gap");
    }

    // K6. The old servers may have granted longer timeouts than this file allows.
    absl::Duration wait = config_.session_timeout_max;
    source_.machine->sessions().ForEach(
        [&](const sessions::Session& session) { wait = std::max(wait, absl::Milliseconds(session.timeout_ms())); });
    founding_.lineage = options_.clone ? EnsembleId(0) : lineage();
    founding_.floor = plan_.floor;
    founding_.fence_wait = options_.fence_wait.value_or(wait);
    if (!options_.clone) founding_.loss = AcceptedLoss();
    return absl::OkStatus();
  }

  std::string AcceptedLoss() const {
    const std::string state =
        absl::StrCat("zxid ", source_.machine->last_zxid().value(), " of ", RestoreTimeText(source_.time_ms));
    if (!recovering())
      return absl::StrCat("restore every write after ", state, " was given up; the source was ", source_.origin);
    return absl::StrCat("recover every write that this server lacked was given up; its ",
                        source_.damage.empty() ? "log ended at " : "damaged log was read up to ", state);
  }

  void PrintSource() const {
    const Zxid zxid = source_.machine->last_zxid();
    PrintReportLine("source: ", source_.origin);
    PrintReportLine(absl::StrFormat("ensemble: %016x, lineage %016x", source_.ensemble.value(), lineage().value()));
    PrintReportLine("last log entry: term ", source_.last.term.value(), ", index ", source_.last.index.value());
    PrintReportLine("state: zxid ", zxid.value(), " (0x", absl::Hex(zxid.value()), ") of ",
                    RestoreTimeText(source_.time_ms), ", ", source_.machine->tree().node_count(), " znodes");
    for (const std::string& note : source_.notes) PrintReportLine("note: ", note);
    for (const std::string& damage : source_.damage) PrintReportLine("damage: ", damage);
    if (replaced_.lineage == lineage() && replaced_.zxid > zxid) {
      PrintReportLine("note: ", config_.data_dir, " holds a newer state (zxid ", replaced_.zxid.value(), " of ",
                      RestoreTimeText(replaced_.time_ms), "), which --recover would keep");
    } else if (replaced_.lineage != EnsembleId(0) && replaced_.lineage != lineage()) {
      PrintReportLine("note: ", config_.data_dir, " holds the data of another lineage, ",
                      absl::StrFormat("%016x", replaced_.lineage.value()));
    }
  }

  static void PrintProbe(const PeerProbe& probe) {
    std::string state = "not reachable";
    if (probe.reachable) state = probe.ensemble == EnsembleId(0) ? "running" : "running with data";
    PrintReportLine("server ", ServerNumber(probe.server), " at ", probe.address, ": ", state);
  }

  void PrintPlan() const {
    const statemachine::StateMachine& machine = *source_.machine;
    PrintReportLine("");
    PrintReportLine(recovering() ? "The recovery" : "The restore", options_.dry_run ? " would:" : " will:");
    PrintReportLine("  found a new ensemble of the servers in ", options_.config_file,
                    options_.clone ? ", with a new lineage" : ", which supersedes the old one");
    PrintReportLine("  move any old data in ", config_.data_dir, " aside, and delete nothing");
    PrintReportLine("  continue zxids and session ids above ", plan_.floor.value());
    PrintReportLine("  advance the versions and the sequence counter of every znode by ", plan_.counter_gap);
    PrintReportLine("  end ", machine.sessions().count(), " sessions, and delete their ",
                    machine.tree().ephemeral_count(), " ephemeral znodes");
    PrintReportLine("  serve clients ", absl::FormatDuration(founding_.fence_wait),
                    " after a majority of the voters has joined");
    PrintReportLine(
        "What may be lost: every write after zxid ", machine.last_zxid().value(),
        recovering() && source_.damage.empty() ? ", if the other servers acknowledged any without this one." : ".");
    PrintReportLine("Review the permissions afterwards: ", kRevokedAccessWarning, ".");
    PrintReportLine("Upgrade all brokers to this release before the new ensemble starts. An older broker erases the ",
                    "records of topics that the restored state lacks.");
    if (options_.clone) PrintReportLine("Do not connect the brokers or applications of the original to the clone.");
  }

  const RestoreOptions options_;
  const ServerConfig config_;
  storage::PosixFileSystem fs_;
  std::unique_ptr<storage::FileLock> dry_run_lock_;
  std::optional<storage::DirectoryLocks> locks_;
  ReplacedHistory replaced_;  // lineage 0: there is none
  RestoreSource source_;
  statemachine::RestorePlan plan_;
  FoundingOptions founding_;
};

absl::StatusOr<int> RunRestore(const runtime::Arguments& arguments) {
  SYNOD_ASSIGN_OR_RETURN(const RestoreOptions options, ParseRestoreOptions(arguments));
  absl::StatusOr<ServerConfig> config = LoadConfig(options.config_file);
  if (!config.ok()) return runtime::Fail(config.status());
  RestoreRun run(options, *std::move(config));
  if (const absl::Status prepared = run.Prepare(); !prepared.ok())
    return runtime::Fail({prepared.code(), absl::StrCat(prepared.message(), ". Nothing was changed.")});
  if (options.dry_run) {
    PrintReportLine("This was a dry run. Nothing was changed.");
    return runtime::kExitSuccess;
  }
  const absl::Status founded = run.Found();
  return founded.ok() ? runtime::kExitSuccess : runtime::Fail(founded);
}

}  // namespace

runtime::Mode RestoreMode() {
  return {"--restore BACKUP [--to-zxid ZXID | --to-time TIME] [--clone] [OPTION...] FILE",
          "Found a new ensemble from a backup file or an archive directory. Run it on one stopped coordinator; the\n"
          "others join with empty data directories. Old data is moved aside. Upgrade the brokers first.\n"
          "--to-zxid and --to-time (such as 2026-03-01T14:30:00Z or -2h; UTC unless it has a zone) stop the\n"
          "replay of an archive. --clone makes an unrelated copy.\n"
          "OPTION is one of:\n"
          "  --dry-run              verify and print the plan, but change nothing\n"
          "  --old-servers-stopped  confirm that the old coordinators are shut down, if FILE has other voters\n"
          "  --fence-wait DURATION  wait this long before serving (default: maxSessionTimeout)\n"
          "  --counter-gap N        advance versions and sequence counters by N (default: 100000 + 100 per second)\n"
          "  --min-zxid ZXID        continue above this zxid, if the clock gives a lower one",
          RestoreFlags(), RunRestore};
}

runtime::Mode RecoverMode() {
  return {"--recover [--accept-data-loss] [OPTION...] FILE",
          "Found a new ensemble from the data of this stopped coordinator, after a majority was lost for good.\n"
          "Choose the survivor whose --dry-run prints the highest term and index. --accept-data-loss recovers a\n"
          "damaged log up to the damage. OPTION is as for --restore.",
          RecoverFlags(), RunRestore};
}

}  // namespace synod::server
