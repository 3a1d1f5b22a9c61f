// migrate --from-zookeeper SOURCE, migrate --check, migrate --status, migrate --finish.
#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/migration/migrate_check.h"
#include "coordinator/cli/migration/migrate_finish.h"
#include "coordinator/cli/migration/migrate_run.h"
#include "coordinator/cli/migration/migrate_source.h"
#include "coordinator/cli/migration/migrate_target.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/migration/mirror/history.h"
#include "coordinator/migration/zkdata/txn.h"

namespace synod::cli {
namespace {

// The ids below it are those that servers normally have.
constexpr int64_t kMinObserverId = 256;

struct MigrateOptions {
  std::string source;
  bool check = false;
  bool status = false;
  bool replace = false;
  int64_t observer_id = zkobserver::kDefaultObserverId;
  std::string report_every = "10s";
  bool finish = false;
  bool from_files = false;
  std::string hook_timeout = "60s";
  FinishOptions cutover;
};

int PrintMirrorStatus(Environment& env, const v1::MirrorState& state) {
  std::string phase = "none";
  std::string meaning = "this ensemble has never mirrored ZooKeeper";
  if (state.phase() == v1::MirrorState::PHASE_MIRRORING) {
    phase = "mirroring";
    meaning = "closed to clients until `synod migrate --finish`";
  } else if (state.phase() == v1::MirrorState::PHASE_FINISHING) {
    phase = "finishing";
    meaning = "the cut-over is under way";
  } else if (state.phase() == v1::MirrorState::PHASE_FINISHED) {
    phase = "finished";
    meaning = "open to clients";
  }
  const bool known = state.has_position();
  if (env.settings.json) {
    env.io.out << JsonText({{"phase", phase},
                            {"source", state.source()},
                            {"generation", state.generation()},
                            {"zxid", known ? JsonValue(state.position().zxid()) : JsonValue()},
                            {"digest", known ? JsonValue(IdText(state.position().digest())) : JsonValue()}})
               << std::endl;
    return kExitOk;
  }
  env.io.out << "Phase:     " << phase << " (" << meaning << ")\n";
  if (state.phase() == v1::MirrorState::PHASE_NONE) return kExitOk;
  env.io.out << "Source:    " << Printable(state.source()) << "\nPosition:  "
             << (known ? absl::StrCat("zxid ", zkdata::ZxidText(state.position().zxid()), ", digest ",
                                      IdText(state.position().digest()))
                       : "none (a copy is incomplete)")
             << std::endl;
  return kExitOk;
}

// Completes `options->cutover`. Returns what is wrong, or "".
std::string CheckFinishOptions(const Environment& env, MigrateOptions* options) {
  FinishOptions& cutover = options->cutover;
  const std::optional<absl::Duration> timeout = ParseTime(options->hook_timeout);
  if (!timeout) return "--hook-timeout: " + NotATime(options->hook_timeout);
  cutover.hook.timeout = *timeout;
  if (!cutover.log_dirs.empty() && cutover.log_dirs.size() != cutover.data_dirs.size())
    return "give --zookeeper-log-dir once for each DIR, in the same order";
  if (options->finish && !options->from_files && cutover.hook.program.empty() && !env.io.in_is_terminal)
    return "--finish needs a terminal to ask for its steps, or --hook PROGRAM to run them";
  return "";
}

int RunMigrate(Environment& env, MigrateOptions options) {
  if (const std::string wrong = CheckFinishOptions(env, &options); !wrong.empty()) return env.UsageError(wrong);
  if (options.source.empty() && !options.status && !options.finish)
    return env.UsageError("migrate needs --from-zookeeper with ZooKeeper's addresses or its zoo.cfg, or --status");
  if (options.observer_id < kMinObserverId) {
    return env.UsageError(
        absl::StrCat("--observer-id ", options.observer_id, " could be a server's id; use at least ", kMinObserverId));
  }
  const std::optional<absl::Duration> report_every = ParseTime(options.report_every);
  if (!report_every) return env.UsageError("--report-every: " + NotATime(options.report_every));
  std::vector<std::string> addresses = env.Addresses();
  std::vector<client::Credential> credentials;
  if (addresses.empty() || !env.FillCredentials(&credentials)) return kExitUsage;
  if (!env.Chroot().empty())
    return env.UsageError("a migration moves the whole tree; leave the chroot " + env.Chroot() + " out of --servers");

  Interrupts interrupts;
  const auto fail = [&](const absl::Status& status) {
    return env.interrupted() ? env.Interrupted() : env.Fail(status);
  };
  MigrateTarget target(&env, std::move(addresses), std::move(credentials), &interrupts);
  if (const absl::Status one = target.CheckOneEnsemble(); !one.ok()) return fail(one);
  const absl::StatusOr<v1::DescribeMirrorReply> described = target.Describe();
  if (!described.ok()) return fail(described.status());
  if (options.status) return PrintMirrorStatus(env, described->state());
  if (options.source.empty()) options.source = described->state().source();
  if (options.from_files)
    return RunFinishFromFiles(env, options.source, *described, target, interrupts, options.cutover);
  if (const absl::Status usable = mirror::CheckTarget(*described); options.finish && !usable.ok()) return fail(usable);
  if (options.source.empty()) return env.Refuse("this ensemble mirrors nothing; run `synod migrate --from-zookeeper`");

  const absl::StatusOr<MigrateSource> source = ResolveSource(options.source, env.settings.timeout);
  if (absl::IsInvalidArgument(source.status()))
    return env.UsageError(absl::StrCat("--from-zookeeper: ", source.status().message()));
  if (!source.ok()) return fail(source.status());
  if (!source->chroot.empty()) env.Notice("a migration moves the whole tree, not only " + source->chroot);
  for (const zkobserver::SourceServer& server : source->servers) {
    if (server.id == options.observer_id)
      return env.UsageError(absl::StrCat("ZooKeeper has a server.", server.id, "; choose another --observer-id"));
  }
  mirror::MirrorOptions mirroring;
  mirroring.observer.servers = source->servers;
  mirroring.observer.id = options.observer_id;
  mirroring.observer.tls = source->tls;
  // Synod's settings come with its state, which a mirror that takes over reads anyway.
  if (options.check || (described->state().phase() == v1::MirrorState::PHASE_NONE && described->empty())) {
    if (const absl::Status read = target.ReadImage().status(); !read.ok()) return fail(read);
  }
  const MigrateRun::Limits limits = [&] {
    migration::TargetLimits known = LimitsOf(*described);
    known.ensemble = target.settings();
    return known;
  };
  if (options.check)
    return RunMigrateCheck(env, *source, std::move(mirroring.observer), *described, limits(), interrupts);

  mirroring.source = source->text;
  mirroring.replace = options.replace;
  mirroring.attach_timeout = env.settings.timeout;
  MigrateRun run(&env, std::move(mirroring), &target, limits, *report_every, &interrupts);
  run.Report(ExamineServers(env, *source));
  absl::Status status = run.mirror().Start();
  if (status.ok() && options.finish) return RunFinish(env, run, options.cutover);
  while (status.ok()) status = run.Step(absl::Milliseconds(100));
  return run.Fail(status);
}

}  // namespace

void AddMigrate(CLI::App& app, Environment& env, Run& run) {
  auto options = std::make_shared<MigrateOptions>();
  CLI::App* verb = app.add_subcommand("migrate", "Mirror a running ZooKeeper ensemble, with its sessions");
  CLI::Option* source =
      verb->add_option("--from-zookeeper", options->source,
                       "ZooKeeper's connect string, its quorum addresses, or its zoo.cfg (needed for quorum TLS)");
  CLI::Option* check =
      verb->add_flag("--check", options->check, "Change nothing; report what would not be migrated")->needs(source);
  CLI::Option* status = verb->add_flag("--status", options->status, "Show the phase and position that Synod has stored")
                            ->excludes(source);
  verb->add_flag("--replace", options->replace,
                 "Discard what Synod has mirrored, even if it is another ensemble's tree")
      ->excludes(check, status);
  verb->add_option("--observer-id", options->observer_id,
                   absl::StrCat("Server id to attach with; no ZooKeeper server may have it (default ",
                                zkobserver::kDefaultObserverId, ")"));
  verb->add_option("--report-every", options->report_every,
                   "TIME between progress lines when the output is not a terminal (default 10s)");
  CLI::Option* finish =
      verb->add_flag("--finish", options->finish, "Cut over: stop ZooKeeper and open Synod to clients")
          ->excludes(check, status);
  CLI::Option* hook = verb->add_option("--hook", options->cutover.hook.program,
                                       "PROGRAM that does the steps of the cut-over; default: ask at the terminal")
                          ->needs(finish);
  verb->add_option("--hook-timeout", options->hook_timeout, "TIME that one step of the hook may take (default 60s)")
      ->needs(hook);
  verb->add_option("--assume-stopped", options->cutover.assumed_stopped,
                   "Id of a ZooKeeper server that is stopped and stays so; repeatable")
      ->needs(finish);
  CLI::Option* files = verb->add_flag("--from-files", options->from_files,
                                      "Take the last commits from the DIRs of a majority of the stopped servers")
                           ->needs(finish);
  files->needs(verb->add_option("DIR", options->cutover.data_dirs, "A ZooKeeper server's dataDir")->needs(files));
  verb->add_option("--zookeeper-log-dir", options->cutover.log_dirs, "The dataLogDir of each DIR, in the same order")
      ->needs(files);
  verb->footer(
      "Attaches to ZooKeeper's leader as an observer and copies every commit until it is interrupted. The Synod\n"
      "ensemble must be empty, and is closed to clients until the cut-over. Run it again to continue. It needs an\n"
      "administrator of Synod, and no credentials for ZooKeeper.\n"
      "Examples:\n"
      "  synod migrate --check --from-zookeeper zk1:2181,zk2:2181,zk3:2181 --auth-file admin.auth\n"
      "  synod migrate --from-zookeeper /etc/zookeeper/conf/zoo.cfg --auth-file admin.auth\n"
      "  synod migrate --finish --hook ./cutover.sh --auth-file admin.auth\n"
      "  synod migrate --status --auth-file admin.auth");
  verb->callback([options, &env, &run] { run = [options, &env] { return RunMigrate(env, *options); }; });
}

}  // namespace synod::cli
