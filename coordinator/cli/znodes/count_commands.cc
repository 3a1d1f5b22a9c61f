// count, ephemerals.
#include <memory>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

int Count(Environment& env, const std::string& path) {
  client::BlockingClient* client = env.Reader();
  if (client == nullptr) return kExitUsage;
  auto found = client->CountDescendants(path, env.settings.strength);
  if (!found.ok()) return env.Fail(found.error(), path);
  const auto count = static_cast<int64_t>(found->count);
  if (env.settings.json) {
    env.io.out << JsonText({{"path", path}, {"count", count}, {"zxid", found->zxid}}) << std::endl;
  } else {
    env.io.out << count << std::endl;
  }
  return kExitOk;
}

struct EphemeralOptions {
  std::string prefix;
  std::string session;
  bool all = false;
};

int PrintEphemerals(Environment& env, client::BlockingClient& client, client::EphemeralsOptions options) {
  for (;;) {
    auto page = client.GetEphemerals(options, env.settings.strength);
    if (!page.ok()) return env.Fail(page.error(), options.prefix.empty() ? "/" : options.prefix);
    for (const std::string& path : page->paths) {
      env.io.out << (env.settings.json ? JsonText({{"path", path}}) : env.Shown(path)) << "\n";
    }
    if (!page->more || (page->next.empty() && page->paths.empty())) break;
    options.after = page->next.empty() ? page->paths.back() : page->next;
  }
  env.io.out.flush();
  return kExitOk;
}

int Ephemerals(Environment& env, const EphemeralOptions& o) {
  client::EphemeralsOptions options;
  options.prefix = o.prefix;
  if (!o.session.empty()) {
    if (o.all) return env.UsageError("--session and --all cannot be combined");
    options.session_id = ParseSessionId(o.session).value_or(0);
    if (options.session_id == 0)
      return env.UsageError("--session must be a session ID in decimal or 0x hexadecimal, got " + o.session);
  } else if (o.all || !env.shell) {
    // A single command's own session has none.
    options.all_sessions = true;
    if (options.prefix.empty()) options.prefix = "/";
  }
  client::BlockingClient* client = options.all_sessions || options.session_id != 0 ? env.Reader() : env.Session();
  if (client == nullptr) return kExitUsage;
  return PrintEphemerals(env, *client, std::move(options));
}

}  // namespace

void AddCount(CLI::App& app, Environment& env, Run& run) {
  auto path = std::make_shared<std::string>();
  CLI::App* verb = app.add_subcommand("count", "Count the descendants of a znode");
  verb->add_option("PATH", *path, "Path of the znode, which is not counted itself")->required();
  verb->footer("Example:\n  synod count /app");
  verb->callback([path, &env, &run] { run = [path, &env] { return Count(env, *path); }; });
}

void AddEphemerals(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<EphemeralOptions>();
  CLI::App* verb = app.add_subcommand("ephemerals", "List ephemeral znodes");
  verb->add_option("PREFIX", o->prefix,
                   "With all sessions, the root of a subtree; with one session, a string prefix of the paths");
  verb->add_option("--session", o->session, "Only those of this session ID (decimal or 0x hexadecimal)");
  verb->add_flag("--all", o->all, "Those of all sessions (the default, except in the shell, which lists its own)");
  verb->footer("Examples:\n  synod ephemerals\n  synod ephemerals /workers\n  synod ephemerals --session 0x1000000a4");
  verb->callback([o, &env, &run] { run = [o, &env] { return Ephemerals(env, *o); }; });
}

}  // namespace synod::cli
