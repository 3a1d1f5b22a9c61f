// acl, auth, whoami.
#include <memory>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/acl_text.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/subtree.h"

namespace synod::cli {
namespace {

struct AclOptions {
  std::string path;
  std::string acl;
  int32_t version = -1;
  bool recursive = false;
  bool stat = false;
};

int GetAcl(Environment& env, const AclOptions& o) {
  client::BlockingClient* client = env.Reader();
  if (client == nullptr) return kExitUsage;
  auto found = client->GetAcl(o.path, env.settings.strength);
  if (!found.ok()) return env.Fail(found.error(), o.path);
  if (!env.settings.json) {
    for (const client::AclEntry& entry : found->acl) env.io.out << env.Shown(AclEntryText(entry)) << "\n";
    if (o.stat) env.io.out << StatText(found->stat);
    env.io.out.flush();
    return kExitOk;
  }
  std::vector<std::string> entries;
  for (const client::AclEntry& entry : found->acl) entries.push_back(AclEntryText(entry));
  env.io.out << JsonText({{"path", o.path}, {"acl", entries}, {"zxid", found->zxid}, {"stat", StatJson(found->stat)}})
             << std::endl;
  return kExitOk;
}

int PrintSet(Environment& env, const AclOptions& o, uint64_t nodes, const client::Written* written) {
  if (env.settings.json) {
    JsonValue json = {{"path", o.path}, {"nodes", nodes}};
    if (written != nullptr) json.update({{"zxid", written->zxid}, {"stat", StatJson(written->stat)}});
    env.io.out << JsonText(json) << std::endl;
  } else if (written != nullptr) {
    env.io.out << "Set the ACL of " << env.Shown(o.path) << ", version " << written->stat.aversion << "\n"
               << (o.stat ? StatText(written->stat) : "") << std::flush;
  } else {
    env.io.out << "Set the ACL of " << env.Shown(o.path) << " and all below it, " << nodes
               << (nodes == 1 ? " node" : " nodes") << std::endl;
  }
  return kExitOk;
}

// One by one: each change stands for itself, and what goes away meanwhile is no error.
int SetAclRecursively(Environment& env, client::BlockingClient& client, const AclOptions& o, const client::Acl& acl) {
  // All are found first: the new ACL may forbid us to look.
  std::vector<std::string> paths;
  const client::Error walked = Walk(client, o.path, {env.settings.strength}, [&](WalkedNode& node) {
    const bool reserved = o.path == "/" && node.path == "/zookeeper";
    if (!reserved) paths.push_back(node.path);
    return reserved ? WalkStep::kSkipChildren : WalkStep::kGoOn;
  });
  if (!walked.ok()) return env.Fail(walked, o.path);
  Progress progress(env.ProgressStream(), "acl set " + o.path, paths.size());
  uint64_t nodes = 0;
  std::optional<client::Written> root;
  for (const std::string& path : paths) {
    if (env.interrupted()) {
      progress.Wipe();
      return env.Interrupted(absl::StrCat("the ACL was set on ", nodes, " of ", paths.size(), " znodes"));
    }
    auto written = client.SetAcl(path, acl, path == o.path ? o.version : -1);
    if (!written.ok() && (written.error().code != client::ErrorCode::kNoNode || path == o.path)) {
      progress.Wipe();
      const int code = env.Fail(written.error(), path);
      env.Notice(absl::StrCat("the ACL was set on ", nodes, " of ", paths.size(), " znodes; the others are unchanged"));
      return code;
    }
    if (written.ok()) ++nodes;
    if (path == o.path) root = *written;
    progress.Advance(1);
  }
  progress.Wipe();
  const int code = PrintSet(env, o, nodes, nullptr);
  if (o.stat && root.has_value() && !env.settings.json) env.io.out << StatText(root->stat) << std::flush;
  return code;
}

int SetAcl(Environment& env, const AclOptions& o) {
  auto acl = ParseAcl(o.acl);
  if (!acl.ok()) return env.UsageError(std::string(acl.status().message()));
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  if (o.recursive) return SetAclRecursively(env, *client, o, *acl);
  auto written = client->SetAcl(o.path, *acl, o.version);
  // Servers let an administrator override the ACL of these znodes, but only in a call without a session.
  if (!written.ok() && written.error().code == client::ErrorCode::kNoAuth && env.Chroot().empty() &&
      (IsSystemPath(o.path) || o.path.starts_with(kQuotaRoot))) {
    const auto sessionless = ClientWithoutChroot(env);
    if (sessionless == nullptr) return kExitUsage;
    written = sessionless->SetAcl(o.path, *acl, o.version);
  }
  if (!written.ok()) return env.Fail(written.error(), o.path);
  return PrintSet(env, o, 1, &*written);
}

int Authenticate(Environment& env, const std::string& scheme, std::string text) {
  if (!env.shell)
    return env.UsageError(
        "auth and addauth work only in the shell; for a single command, use `synod --auth SCHEME:CREDENTIAL ...`");
  if (scheme.find(':') != std::string::npos) return env.UsageError("the scheme comes first: auth digest USER:PASSWORD");
  if (scheme == "digest" && !env.AskForPassword(&text)) return kExitUsage;
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  auto done = client->Authenticate({scheme, text});
  if (!done.ok()) return env.Fail(done.error(), "/");
  // For the sessions after this one.
  const absl::Status kept = env.AddCredential(scheme + ":" + text);
  if (!kept.ok()) return env.UsageError(std::string(kept.message()));
  if (env.settings.json) {
    env.io.out << JsonText({{"scheme", scheme}, {"accepted", true}}) << std::endl;
  } else {
    env.io.out << "Accepted; `whoami` shows whom you act for" << std::endl;
  }
  return kExitOk;
}

int WhoAmI(Environment& env) {
  client::BlockingClient* client = env.Reader();
  if (client == nullptr) return kExitUsage;
  auto who = client->WhoAmI();
  if (!who.ok()) return env.Fail(who.error(), "/");
  for (const client::Identity& identity : who->identities) {
    if (env.settings.json) {
      env.io.out << JsonText({{"scheme", identity.scheme}, {"id", identity.id}}) << "\n";
    } else {
      env.io.out << env.Shown(identity.scheme + ":" + identity.id) << "\n";
    }
  }
  if (who->identities.empty() && !env.settings.json) env.io.out << "nobody in particular: world:anyone\n";
  env.io.out.flush();
  return kExitOk;
}

constexpr char kAclFooter[] =
    "An ACL is a comma-separated list of SCHEME:ID:PERMS entries.\n"
    "PERMS is any of c (create children), d (delete children), r (read), w (write) and a (admin: set the ACL).\n"
    "Schemes:\n"
    "  world:anyone                    every client\n"
    "  auth:                           the identities that this client authenticated with (--auth)\n"
    "  digest:USER:HASH                a user and the hash of the password\n"
    "  digest-password:USER:PASSWORD   the same; synod computes the hash and sends a digest entry\n"
    "  ip:ADDRESS[/BITS]               a client address or network\n"
    "Examples:\n"
    "  synod acl get /app\n"
    "  synod acl set /app world:anyone:r,digest-password:me:secret:cdrwa\n"
    "  synod --auth digest:me:secret acl set -R /app auth::cdrwa";

}  // namespace

void AddAcl(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb = app.add_subcommand("acl", "Get or set the ACL of a znode");
  verb->require_subcommand(1);
  verb->footer(kAclFooter);
  auto o = std::make_shared<AclOptions>();
  CLI::App* get = verb->add_subcommand("get", "Print the ACL of a znode");
  get->add_option("PATH", o->path, "Path of the znode")->required();
  get->add_flag("-s,--stat", o->stat, "Also print the znode's Stat");
  get->footer(kAclFooter);
  get->callback([o, &env, &run] { run = [o, &env] { return GetAcl(env, *o); }; });
  CLI::App* set = verb->add_subcommand("set", "Replace the ACL of a znode");
  set->add_option("PATH", o->path, "Path of the znode")->required();
  set->add_option("ACL", o->acl, "Comma-separated SCHEME:ID:PERMS entries")->required();
  set->add_option("-v,--version", o->version, "Fail unless the ACL has this version");
  set->add_flag("-R,--recursive", o->recursive, "Also set it on all descendants, one at a time (not atomic)");
  set->add_flag("-s,--stat", o->stat, "Also print the znode's Stat");
  set->footer(kAclFooter);
  set->callback([o, &env, &run] { run = [o, &env] { return SetAcl(env, *o); }; });
}

void AddAuth(CLI::App& app, Environment& env, Run& run) {
  auto words = std::make_shared<std::pair<std::string, std::string>>();
  CLI::App* verb = app.add_subcommand("auth", "Add credentials to the shell's session");
  verb->add_option("SCHEME", words->first, "Authentication scheme, such as digest")->required();
  verb->add_option("CREDENTIAL", words->second,
                   "For the digest scheme: USER:PASSWORD, or USER to be asked for the password")
      ->required();
  verb->footer("Example (in the shell):\n  auth digest me:secret");
  verb->callback(
      [words, &env, &run] { run = [words, &env] { return Authenticate(env, words->first, words->second); }; });
}

void AddWhoAmI(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb = app.add_subcommand("whoami", "Print the identities that this client is authenticated as");
  verb->footer("Example:\n  synod --auth digest:me:secret whoami");
  verb->callback([&env, &run] { run = [&env] { return WhoAmI(env); }; });
}

}  // namespace synod::cli
