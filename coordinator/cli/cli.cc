#include "coordinator/cli/cli.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <ostream>

#include "coordinator/cli/arguments.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/shell.h"

namespace synod::cli {
namespace {

// librdkafka counts milliseconds in 32 bits.
constexpr int kMaxTimeoutDays = 21;

constexpr char kFooter[] =
    "Without a verb: a shell with history and completion; from a pipe or file, commands line by line.\n\n"
    "Exit codes: 0 done; 1 refused (NoNode, BadVersion, ...); 2 usage; 3 no server, no quorum or no answer, and "
    "nothing was done;\n"
    "4 a write that may have been done. lock and elect: that of their command, 75 if what it ran under was lost, 76 "
    "if\n"
    "it was not acquired in time. 128 + signal after Ctrl-C, but 0 of watch and consume. The shell ends with that of "
    "its first "
    "command that failed."
    "\n\n"
    "Put -- before arguments that start with a dash. A TIME is seconds, or has units: 500ms, 90s, 1h30m, 7d, 2w.\n\n"
    "Environment: SYNOD_SERVERS, as --servers; SYNOD_BROKERS, as --brokers; SYNOD_AUTH, as --auth (others on the "
    "machine "
    "can read arguments).\n\n"
    "Examples:\n  synod create /app \"hello\"\n  synod get /app\n  synod ensemble status\n  synod topic list\n  synod "
    "create --help";

std::string CheckTime(const std::string& text, int max_days, absl::Duration* out) {
  const auto time = ParseTime(text);
  if (!time.has_value()) return NotATime(text);
  if (*time > absl::Hours(24) * max_days)
    return text + " is longer than the limit of " + std::to_string(max_days) + "d";
  *out = *time;
  return "";
}

void AddGlobalOptions(CLI::App& app, Settings& settings, bool shell) {
  const auto time = [](absl::Duration* out, int max_days) {
    return CLI::Validator([out, max_days](std::string& text) { return CheckTime(text, max_days, out); }, "TIME");
  };
  static std::string ignored;
  app.add_option(
      "--servers", settings.servers,
      "host:port,host:port with an optional /chroot, as ZooKeeper's clients write it (clientPort or grpcPort)");
  app.add_option("--timeout", ignored, "How long to wait for an answer (default 10s)")
      ->check(time(&settings.timeout, kMaxTimeoutDays));
  app.add_option("--session-timeout", ignored, "Of the session that writes use (default 10s)")
      ->check(time(&settings.session_timeout, 1));
  app.add_option("--strength", settings.strength,
                 "Of reads: session (the shell's default), linearizable (a single command's), or local (answers "
                 "without a quorum)")
      ->transform(OneOf<client::ReadStrength>({{"session", client::ReadStrength::kSession},
                                               {"linearizable", client::ReadStrength::kLinearizable},
                                               {"local", client::ReadStrength::kLocal}}))
      ->each([&settings](const std::string&) { settings.strength_given = true; });
  app.add_flag("--json", settings.json, "Print JSON: an object per line, errors too");
  CLI::Option* brokers = app.add_option(
      "--brokers", settings.brokers,
      "host:port,host:port of Kafka's protocol, for topic, group, broker, produce and consume (default: those "
      "registered in the ensemble, below the chroot of --servers)");
  // A shell's session acts for whoever it was started for, and those added by `auth`; and it keeps the brokers it was
  // given.
  if (shell) return;
  brokers->envname("SYNOD_BROKERS");
  app.add_option("--auth", settings.auth, "SCHEME:CREDENTIAL, as digest:USER:PASSWORD: whom to act for; repeatable")
      ->allow_extra_args(false)
      ->envname("SYNOD_AUTH");
}

// Parses, with CLI11's exceptions stopped here. Returns -1 to go on, otherwise the exit code.
int Parse(CLI::App& app, const std::vector<std::string>& words, Environment& env) {
  const auto refuse = [&](const std::string& why) {
    env.settings.json = env.settings.json || std::find(words.begin(), words.end(), "--json") != words.end();
    return env.UsageError(why);
  };
  auto arguments = ProtectArguments(app, words);
  if (!arguments.ok()) return refuse(std::string(arguments.status().message()));
  env.command = std::move(arguments->command);
  try {
    app.parse(arguments->for_parser);
    return -1;
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error, env.io.out, env.io.err);  // --help
    return refuse(std::string(error.what()) + "; " + HelpHint(arguments->verb));
  }
}

}  // namespace

void AddAllVerbs(CLI::App& app, Environment& env, Run& run) {
  for (auto add : {&AddCreate, &AddGet,        &AddSet,    &AddDelete,  &AddRm,     &AddLs,    &AddTree,     &AddStat,
                   &AddExists, &AddCount,      &AddWatch,  &AddMulti,   &AddTxn,    &AddAcl,   &AddAuth,     &AddWhoAmI,
                   &AddQuota,  &AddEphemerals, &AddExport, &AddImport,  &AddLock,   &AddElect, &AddEnsemble, &AddBench,
                   &AddTopic,  &AddGroup,      &AddBroker, &AddProduce, &AddConsume}) {
    add(app, env, run);
  }
  AddZkCliVerbs(app, env, run);
}

std::vector<std::string> VerbNames() {
  return {"create", "get", "set", "delete", "rm", "ls", "tree", "stat", "exists", "count", "watch", "multi", "txn",
          "acl", "auth", "whoami", "quota", "ephemerals", "export", "import", "lock", "elect", "ensemble", "bench",
          "topic", "group", "broker", "produce", "consume", "help", "quit",
          // Of zkCli.sh.
          "deleteall", "getAcl", "setAcl", "addauth", "getAllChildrenNumber", "getEphemerals", "listquota", "setquota",
          "config", "delquota", "sync", "addWatch", "removewatches", "close"};
}

std::vector<std::string> SubVerbNames(const std::string& verb) {
  if (verb == "ensemble") return {"status", "members", "transfer", "snapshot", "digest"};
  if (verb == "acl") return {"get", "set"};
  if (verb == "quota") return {"get", "set", "rm"};
  if (verb == "topic") return {"create", "list", "describe", "delete", "alter", "quarantine", "adopt", "purge"};
  if (verb == "group") return {"list", "describe", "reset-offsets", "delete"};
  if (verb == "broker") return {"list"};
  return {};
}

int RunVerb(Environment& env, std::vector<std::string> words) {
  CLI::App app("", "");
  Run run;
  const Settings kept = env.settings;
  app.fallthrough();
  AddGlobalOptions(app, env.settings, /*shell=*/true);
  AddAllVerbs(app, env, run);
  app.require_subcommand(1);
  int code = Parse(app, words, env);
  if (code < 0) code = run ? run() : kExitUsage;
  env.settings = kept;  // an option given with one command holds for it alone
  return code;
}

int RunCommandLine(std::vector<std::string> arguments, const std::string& default_servers, bool interactive,
                   Streams streams, const std::string& version) {
  Settings settings;
  settings.servers = default_servers;
  Environment env(settings, streams);
  CLI::App app("The command line of a Synod ensemble.", "synod");
  Run run;
  app.fallthrough();  // global options may stand behind the verb; the verbs inherit this
  const CLI::Option* wants_version =
      app.add_flag("--version")->description("Print the version and the commit, and exit");
  AddGlobalOptions(app, env.settings, /*shell=*/false);
  AddAllVerbs(app, env, run);
  app.require_subcommand(0, 1);
  app.footer(kFooter);
  if (const int code = Parse(app, arguments, env); code >= 0) return code;
  if (wants_version->count() > 0) {
    // Options that a verb does not know fall through to here: its command must not seem to have succeeded.
    if (run) return env.UsageError("--version is not an option of this command; `synod --version` prints the version");
    env.io.out << "synod " << version << "\n";
    return kExitOk;
  }
  // A single command has no session whose writes it could see: another server may not have applied yet what the last
  // command wrote.
  if (run && !env.settings.strength_given) env.settings.strength = client::ReadStrength::kLinearizable;
  const int code = run ? run() : RunShell(env, interactive);
  env.CloseSession();
  return code;
}

}  // namespace synod::cli
