// quota get, set, rm.
#include <memory>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/znodes/quota_text.h"

namespace synod::cli {
namespace {

struct QuotaOptions {
  std::string path;
  QuotaLimits limits;
  bool count = false, bytes = false, hard_count = false, hard_bytes = false;  // which were given
};

struct Quota {
  std::string path;  // whose it is
  QuotaLimits limits;
  QuotaLimits used;  // count and bytes
};

// The quota that `path` counts to: its own, or that of its nearest ancestor. nullopt: none.
client::Result<std::optional<Quota>> FindQuota(client::BlockingClient& client, const std::string& path,
                                               client::ReadStrength strength) {
  for (std::string at = path;; at = ParentPath(at)) {
    auto limits = client.Get(QuotaLimitsNode(at), strength);
    if (limits.ok()) {
      auto used = client.Get(QuotaStatsNode(at), strength);
      Quota quota{at, ParseQuotaLimits(limits->data.value_or("")), {0, 0, -1, -1}};
      if (used.ok()) quota.used = ParseQuotaLimits(used->data.value_or(""));
      return std::optional<Quota>(std::move(quota));
    }
    if (limits.error().code != client::ErrorCode::kNoNode) return limits.error();
    if (at == "/") return std::optional<Quota>();
  }
}

std::string Limit(int64_t value) { return value < 0 ? "-" : absl::StrCat(value); }

int PrintQuota(Environment& env, const QuotaOptions& o, const Quota& quota) {
  if (!env.settings.json) {
    if (quota.path != o.path)
      env.io.out << env.Shown(o.path) << " counts to the quota of " << env.Shown(quota.path) << "\n";
    env.io.out << AlignedTable(
                      {{"OF " + quota.path, "USED", "SOFT", "HARD"},
                       {"count", Limit(quota.used.count), Limit(quota.limits.count), Limit(quota.limits.count_hard)},
                       {"bytes", Limit(quota.used.bytes), Limit(quota.limits.bytes), Limit(quota.limits.byte_hard)}})
               << std::flush;
    return kExitOk;
  }
  const auto row = [](int64_t used, int64_t soft, int64_t hard) -> JsonValue {
    return {{"used", used}, {"soft", NullIfNegative(soft)}, {"hard", NullIfNegative(hard)}};
  };
  const JsonValue json = {{"path", o.path},
                          {"quota_path", quota.path},
                          {"count", row(quota.used.count, quota.limits.count, quota.limits.count_hard)},
                          {"bytes", row(quota.used.bytes, quota.limits.bytes, quota.limits.byte_hard)}};
  env.io.out << JsonText(json) << std::endl;
  return kExitOk;
}

int Get(Environment& env, const QuotaOptions& o) {
  client::BlockingClient* client = env.Reader();
  if (client == nullptr) return kExitUsage;
  auto found = FindQuota(*client, o.path, env.settings.strength);
  if (!found.ok()) return env.Fail(found.error(), o.path);
  if (!found->has_value()) return env.Refuse("no quota on " + o.path + " or on any of its ancestors");
  return PrintQuota(env, o, **found);
}

int Set(Environment& env, const QuotaOptions& o) {
  if (!o.count && !o.bytes && !o.hard_count && !o.hard_bytes)
    return env.UsageError("quota set needs one of --count, --bytes, --hard-count, --hard-bytes");
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  QuotaLimits limits;
  auto present = client->Get(QuotaLimitsNode(o.path), client::ReadStrength::kLinearizable);
  if (present.ok()) limits = ParseQuotaLimits(present->data.value_or(""));
  if (!present.ok() && present.error().code != client::ErrorCode::kNoNode)
    return env.Fail(present.error(), QuotaLimitsNode(o.path));
  // What is not named stays.
  if (o.count) limits.count = o.limits.count;
  if (o.bytes) limits.bytes = o.limits.bytes;
  if (o.hard_count) limits.count_hard = o.limits.count_hard;
  if (o.hard_bytes) limits.byte_hard = o.limits.byte_hard;
  auto done = client->Multi(SetQuotaOperations(o.path, limits));
  if (!done.ok()) return env.Fail(done.error(), o.path);
  if (!done->error.ok()) {
    // The first operation is the check of the node itself.
    const bool missing = !done->results.empty() && done->results[0].error == client::ErrorCode::kNoNode;
    return env.Fail(done->error, missing ? o.path : QuotaNode(o.path));
  }
  auto found = FindQuota(*client, o.path, client::ReadStrength::kSession);
  if (!found.ok()) return env.Fail(found.error(), o.path);
  return found->has_value() ? PrintQuota(env, o, **found)
                            : env.Refuse("another client removed the quota right after it was set");
}

int Rm(Environment& env, const QuotaOptions& o) {
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  auto done = client->Multi({client::Operation::Delete(QuotaLimitsNode(o.path)),
                             client::Operation::Delete(QuotaStatsNode(o.path), -1, /*missing_ok=*/true)});
  if (!done.ok()) return env.Fail(done.error(), o.path);
  if (done->error.code == client::ErrorCode::kNoNode) return env.Refuse("no quota on " + o.path);
  if (!done->error.ok()) return env.Fail(done->error, QuotaNode(o.path));
  // The chain of nodes goes as far as nobody else needs it; the servers keep /zookeeper/quota itself.
  for (std::string node = QuotaNode(o.path); node != QuotaNode("/"); node = ParentPath(node)) {
    if (!client->Delete(node).ok()) break;
  }
  if (env.settings.json) {
    env.io.out << JsonText({{"path", o.path}, {"removed", true}}) << std::endl;
  } else {
    env.io.out << "Removed the quota of " << env.Shown(o.path) << std::endl;
  }
  return kExitOk;
}

int Quotas(Environment& env, const QuotaOptions& o, int (*what)(Environment&, const QuotaOptions&)) {
  const std::string chroot = env.Chroot();
  if (!chroot.empty())
    return env.UsageError("quotas are stored outside the chroot " + chroot +
                          "; use --servers without the chroot, and give the full path");
  if (const std::string problem = PathUsageProblem(o.path); !problem.empty())
    return env.UsageError(o.path + ": " + problem);
  return what(env, o);
}

constexpr char kQuotaFooter[] =
    "The count includes the znode and all its descendants; the bytes are the total size of their data. Exceeding a\n"
    "soft limit logs a warning on the coordinators. A write that would exceed a hard limit is rejected if they have\n"
    "enforceQuota=true. Only the nearest quota at or above a znode applies to it.\n"
    "Examples:\n"
    "  synod quota set /app --count 10000 --hard-bytes 50000000\n"
    "  synod quota set /app --count -1   # removes this limit\n"
    "  synod quota get /app/part\n"
    "  synod quota rm /app";

}  // namespace

void AddQuota(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb = app.add_subcommand("quota", "Get, set or remove the quota of a subtree");
  verb->require_subcommand(1);
  verb->footer(kQuotaFooter);
  auto o = std::make_shared<QuotaOptions>();
  const auto add = [&](const char* name, const char* text, int (*what)(Environment&, const QuotaOptions&)) {
    CLI::App* sub = verb->add_subcommand(name, text);
    sub->add_option("PATH", o->path, "Root of the subtree")->required();
    sub->footer(kQuotaFooter);
    sub->callback([o, what, &env, &run] { run = [o, what, &env] { return Quotas(env, *o, what); }; });
    return sub;
  };
  add("get", "Print the quota that applies to a znode, and its usage", &Get);
  add("rm", "Remove the quota of a znode", &Rm);
  CLI::App* set = add("set", "Set the given limits and keep the others", &Set);
  const auto limit = [&](const char* name, const std::string& help, int64_t* value, bool* given) {
    set->add_option(name, *value, help + "; -1 removes it")
        ->type_name(help.find("bytes") == std::string::npos ? "INT" : "SIZE")
        ->check(CLI::Range(int64_t{-1}, INT64_MAX))
        ->each([given](const std::string&) { *given = true; });
  };
  limit("--count", "Soft limit on the number of znodes", &o->limits.count, &o->count);
  limit("--bytes", "Soft limit on bytes, with an optional K, M or G", &o->limits.bytes, &o->bytes);
  limit("--hard-count", "Hard limit on the number of znodes", &o->limits.count_hard, &o->hard_count);
  limit("--hard-bytes", "Hard limit on bytes, with an optional K, M or G", &o->limits.byte_hard, &o->hard_bytes);
}

}  // namespace synod::cli
