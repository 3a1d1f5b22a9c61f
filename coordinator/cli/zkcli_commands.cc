// The verbs of ZooKeeper's zkCli.sh that Synod spells differently.
#include <memory>
#include <optional>
#include <ostream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/cli.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

// A verb of zkCli.sh that runs one of Synod's.
struct VerbAlias {
  struct Argument {
    const char* name;  // an option if it starts with a dash, otherwise a positional
    const char* help;
    std::vector<std::string> becomes = {};  // of an option: Synod's words; its value, if it has one, follows them
    bool has_value = false;
    bool optional = false;  // of a positional
  };
  const char* name;
  std::vector<std::string> target;
  std::vector<Argument> arguments;
  const char* example;
};

std::vector<VerbAlias> VerbAliases() {
  const VerbAlias::Argument path = {"PATH", "Path of the znode"};
  const VerbAlias::Argument stat = {"-s", "Also print the znode's Stat", {"--stat"}};
  return {
      {"deleteall",
       {"rm", "-R", "--force", "--non-atomic"},
       {path, {"-b", "Ignored: the batch size is fixed", {}, true}},
       "/old"},
      {"getAcl", {"acl", "get"}, {path, stat}, "/app"},
      {"setAcl",
       {"acl", "set"},
       {path,
        {"ACL", "Comma-separated SCHEME:ID:PERMS entries"},
        stat,
        {"-v", "Fail unless the ACL has this version", {"--version"}, true},
        {"-R", "Also set it on all descendants", {"--recursive"}}},
       "/app world:anyone:r"},
      {"addauth",
       {"auth"},
       {{"SCHEME", "Authentication scheme, such as digest"}, {"CREDENTIAL", "For the digest scheme: USER:PASSWORD"}},
       "digest me:secret"},
      {"getAllChildrenNumber", {"count"}, {path}, "/app"},
      {"getEphemerals",
       {"ephemerals"},
       {{"PREFIX", "List only paths that start with this prefix", {}, false, true}},
       "/workers"},
      {"listquota", {"quota", "get"}, {path}, "/app"},
      {"setquota",
       {"quota", "set"},
       {path,
        {"-n", "Soft limit on the number of znodes", {"--count"}, true},
        {"-b", "Soft limit on bytes", {"--bytes"}, true},
        {"-N", "Hard limit on the number of znodes", {"--hard-count"}, true},
        {"-B", "Hard limit on bytes", {"--hard-bytes"}, true}},
       "-n 1000 /app"},
      {"config",
       {"get", "/zookeeper/config"},
       {stat, {"-w", "Then wait for its next change and print the event", {"--watch"}}},
       "-s"},
  };
}

// The command line in Synod's words. `options` are those of alias.arguments, parsed.
std::vector<std::string> Translate(const VerbAlias& alias, const std::vector<const CLI::Option*>& options) {
  std::vector<std::string> words = alias.target;
  std::vector<std::string> positionals = {"--"};
  for (size_t i = 0; i < options.size(); ++i) {
    const VerbAlias::Argument& argument = alias.arguments[i];
    if (options[i]->count() == 0) continue;
    if (options[i]->get_positional()) positionals.push_back(options[i]->results().front());
    if (argument.becomes.empty()) continue;
    words.insert(words.end(), argument.becomes.begin(), argument.becomes.end());
    if (argument.has_value) words.push_back(options[i]->results().front());
  }
  words.insert(words.end(), positionals.begin(), positionals.end());
  return words;
}

CLI::App* AddZkCliVerb(CLI::App& app, const char* name, const std::string& help, const std::string& example) {
  CLI::App* verb = app.add_subcommand(name, "zkCli.sh: " + help);
  verb->footer(absl::StrCat("Example (in the shell):\n  ", name, example.empty() ? "" : " ", example));
  return verb;
}

void AddAlias(CLI::App& app, Environment& env, Run& run, const VerbAlias& alias) {
  std::string help = "same as";
  for (const std::string& word : alias.target) absl::StrAppend(&help, " ", word);
  CLI::App* verb = AddZkCliVerb(app, alias.name, help, alias.example);
  std::vector<const CLI::Option*> options;
  for (const VerbAlias::Argument& argument : alias.arguments) {
    const bool positional = argument.name[0] != '-';
    CLI::Option* option = positional || argument.has_value
                              ? verb->add_option(argument.name)->type_name(positional ? "TEXT" : "INT")
                              : verb->add_flag(argument.name);
    options.push_back(option->description(argument.help)->required(positional && !argument.optional));
  }
  verb->callback([alias, options, &env, &run] {
    run = [words = Translate(alias, options), &env] { return RunVerb(env, words); };
  });
}

void AddDelQuota(CLI::App& app, Environment& env, Run& run) {
  struct Options {
    std::string path;
    std::vector<std::string> limits;
  };
  auto o = std::make_shared<Options>();
  CLI::App* verb = AddZkCliVerb(app, "delquota", "remove a quota, or some of its limits", "-n /app");
  verb->add_option("PATH", o->path, "Path of the znode")->required();
  const auto add = [&](const char* name, const char* help, const char* limit) {
    verb->add_flag_callback(
        name, [o, limit] { o->limits.push_back(absl::StrCat(limit, "=-1")); }, help);
  };
  add("-n", "Remove only the soft limit on the number of znodes", "--count");
  add("-b", "Remove only the soft limit on bytes", "--bytes");
  add("-N", "Remove only the hard limit on the number of znodes", "--hard-count");
  add("-B", "Remove only the hard limit on bytes", "--hard-bytes");
  verb->callback([o, &env, &run] {
    std::vector<std::string> words = {"quota", o->limits.empty() ? "rm" : "set"};
    words.insert(words.end(), o->limits.begin(), o->limits.end());
    words.insert(words.end(), {"--", o->path});
    run = [words, &env] { return RunVerb(env, words); };
  });
}

// Prints `text` and the path, or the path and the zxid as JSON.
int ReportZxid(Environment& env, const client::Result<int64_t>& zxid, const char* text, const std::string& path) {
  if (!zxid.ok()) return env.Fail(zxid.error(), path);
  if (env.settings.json) {
    env.io.out << JsonText({{"path", path}, {"zxid", *zxid}}) << std::endl;
  } else {
    env.io.out << text << env.Shown(path) << std::endl;
  }
  return kExitOk;
}

void AddSyncVerb(CLI::App& app, Environment& env, Run& run) {
  auto path = std::make_shared<std::string>();
  CLI::App* verb =
      AddZkCliVerb(app, "sync", "wait until the session's coordinator has caught up with the leader", "/app");
  verb->add_option("PATH", *path, "Any path")->required();
  verb->callback([path, &env, &run] {
    run = [path, &env] {
      client::BlockingClient* client = env.Session();
      return client == nullptr ? kExitUsage : ReportZxid(env, client->Sync(*path), "Synced ", *path);
    };
  });
}

struct PersistentWatchOptions {
  std::string path;
  client::PersistentWatchKind kind = client::PersistentWatchKind::kPersistentRecursive;
};

int SetPersistentWatch(Environment& env, const PersistentWatchOptions& o) {
  if (!env.shell) return env.UsageError("addWatch works only in the shell; for a single command, use `synod watch`");
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  return ReportZxid(env, client->AddWatch(o.path, o.kind, EventQueue::Into(env.shell_events)), "Watching ", o.path);
}

struct RemoveWatchOptions {
  std::string path;
  bool children = false;
  bool data = false;
  bool all = false;
};

int RemoveWatches(Environment& env, const RemoveWatchOptions& o) {
  using client::WatchKind;
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  const bool all = o.all || (!o.children && !o.data);
  std::optional<int64_t> zxid;
  for (const WatchKind kind :
       {WatchKind::kData, WatchKind::kChildren, WatchKind::kPersistent, WatchKind::kPersistentRecursive}) {
    if (!all && !(o.data && kind == WatchKind::kData) && !(o.children && kind == WatchKind::kChildren)) continue;
    const client::Result<int64_t> removed = client->RemoveWatch(o.path, kind);
    if (removed.ok()) {
      zxid = *removed;
    } else if (removed.error().code != client::ErrorCode::kNoWatcher) {
      return env.Fail(removed.error(), o.path);
    }
  }
  if (!zxid.has_value()) return env.Refuse("this session has no such watch on " + o.path);
  return ReportZxid(env, *zxid, "Removed watches on ", o.path);
}

void AddWatchVerbs(CLI::App& app, Environment& env, Run& run) {
  using Kind = client::PersistentWatchKind;
  auto added = std::make_shared<PersistentWatchOptions>();
  CLI::App* add = AddZkCliVerb(app, "addWatch", "add a persistent watch to the shell's session", "-m PERSISTENT /app");
  add->add_option("PATH", added->path, "Path of the znode")->required();
  add->add_option("-m", added->kind, "PERSISTENT, or PERSISTENT_RECURSIVE (default) to include all descendants")
      ->transform(
          OneOf<Kind>({{"persistent", Kind::kPersistent}, {"persistent_recursive", Kind::kPersistentRecursive}}));
  add->callback([added, &env, &run] { run = [added, &env] { return SetPersistentWatch(env, *added); }; });

  auto removed = std::make_shared<RemoveWatchOptions>();
  CLI::App* remove = AddZkCliVerb(app, "removewatches", "remove the shell's watches on a znode", "/app");
  remove->add_option("PATH", removed->path, "Path of the znode")->required();
  remove->add_flag("-c", removed->children, "Remove child watches");
  remove->add_flag("-d", removed->data, "Remove data watches");
  remove->add_flag("-a", removed->all, "Remove watches of every type (default)");
  remove->callback([removed, &env, &run] { run = [removed, &env] { return RemoveWatches(env, *removed); }; });
}

}  // namespace

void AddZkCliVerbs(CLI::App& app, Environment& env, Run& run) {
  for (const VerbAlias& alias : VerbAliases()) AddAlias(app, env, run, alias);
  AddDelQuota(app, env, run);
  AddSyncVerb(app, env, run);
  AddWatchVerbs(app, env, run);
  AddZkCliVerb(app, "close", "close the shell's session; the next command opens a new one", "")->callback([&env, &run] {
    run = [&env] {
      env.CloseSession();
      return kExitOk;
    };
  });
}

}  // namespace synod::cli
