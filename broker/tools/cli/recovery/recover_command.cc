// topic recover: shows which brokers the partitions wait for, and gives up on some of them (K12, B26).
#include <algorithm>
#include <memory>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/recovery/election_preview.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/subtree.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

constexpr int kRecoverAttempts = 20;  // the controller writes the same znode

struct RecoverOptions {
  std::string name;
  std::vector<int32_t> without;
  bool force = false, dry_run = false;
};

struct RecoveryWait {
  std::string topic;
  int32_t broker = 0;
  std::string reason;
  std::vector<int32_t> partitions;
};

// Returns the exit code.
int ReadRecoveryWaits(Environment& env, client::BlockingClient& client, const std::string& only,
                      std::vector<RecoveryWait>* waits) {
  WalkOptions options;
  options.strength = client::ReadStrength::kLinearizable;
  options.with_data = true;
  const std::string root(cluster::kRecoveryStatusesPath);
  std::string unreadable;
  const client::Error error = Walk(client, root, options, [&](WalkedNode& node) {
    if (node.denied) unreadable = node.path;
    if (node.path == root) return WalkStep::kGoOn;
    const std::string topic = node.path.substr(root.size() + 1);
    if (!only.empty() && topic != only) return WalkStep::kSkipChildren;
    const auto status = cluster::DecodeRecoveryStatus(node.data.value_or(""));
    if (!status.ok()) unreadable = node.path;
    for (const auto& [cause, partitions] : status.value_or(cluster::RecoveryStatus()).waiting)
      waits->push_back({topic, cause.first.value(), cause.second, partitions});
    return WalkStep::kSkipChildren;
  });
  if (!error.ok() && error.code != client::ErrorCode::kNoNode) return env.Fail(error, root);
  return unreadable.empty() ? kExitOk : env.Refuse(unreadable + " is not a readable recovery status; check --auth");
}

void PrintRecoveryWaits(Environment& env, const std::vector<RecoveryWait>& waits) {
  std::vector<std::vector<std::string>> rows = {{"TOPIC", "PARTITIONS", "WAITS FOR"}};
  for (const RecoveryWait& wait : waits) {
    const JsonValue json = {
        {"topic", wait.topic}, {"broker", wait.broker}, {"reason", wait.reason}, {"partitions", wait.partitions}};
    if (env.settings.json) env.io.out << JsonText(json) << "\n";
    rows.push_back({wait.topic, absl::StrCat(wait.partitions.size()),
                    absl::StrCat("broker ", wait.broker, ", which ", wait.reason)});
  }
  if (!env.settings.json && !waits.empty()) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  if (waits.empty()) env.Notice("no partition waits for a broker; --servers must include the brokers' chroot");
}

client::Error AddBrokersToLeaveOut(client::BlockingClient& client, const std::string& topic,
                                   const std::vector<int32_t>& brokers, const std::vector<RecoveryWait>& shown) {
  cluster::RecoveryStatus seen;
  for (const RecoveryWait& wait : shown) {
    if (wait.topic == topic) seen.waiting[{broker::BrokerId(wait.broker), wait.reason}] = wait.partitions;
  }
  const std::string path = cluster::RecoveryStatusPath(topic);
  client::Error error;
  for (int attempt = 0; attempt < kRecoverAttempts; ++attempt) {
    const auto node = client.Get(path, client::ReadStrength::kLinearizable);
    if (!node.ok()) return node.error().code == client::ErrorCode::kNoNode ? client::Error() : node.error();
    const auto status = cluster::AddBrokersToLeaveOut(node->data.value_or(""), brokers, seen);
    if (!status.ok())
      return {client::ErrorCode::kMalformed, client::Effect::kNotDone, std::string(status.status().message())};
    const auto outcome = client.Multi({client::Operation::Set(path, *status, node->stat.version)});
    error = outcome.ok() ? outcome->error : outcome.error();
    if (error.code != client::ErrorCode::kBadVersion && error.code != client::ErrorCode::kNoNode) break;
  }
  return error;
}

absl::Status PreviewRecovery(Environment& env, client::BlockingClient* client, const std::set<std::string>& topics,
                             const std::vector<int32_t>& without) {
  StoredClusterReader reader(client, client::ReadStrength::kLinearizable);
  SYNOD_ASSIGN_OR_RETURN(const StoredCluster stored, reader.ReadAll());
  std::vector<broker::TopicPartition> partitions;
  std::set<int32_t> still_awaited;
  for (const auto& [name, partition] : stored.health.leaderless) {
    const auto awaited = [&waits = partition.waits](int32_t id) { return waits.contains(id); };
    if (!topics.contains(name.topic) || std::ranges::none_of(without, awaited)) continue;
    partitions.push_back(name);
    for (const auto& [id, reason] : partition.waits) {
      if (std::ranges::count(without, id) == 0) still_awaited.insert(id);
    }
  }
  SYNOD_RETURN_IF_ERROR(PrintElectionPreviews(env, reader, stored, partitions));
  if (!still_awaited.empty()) env.Notice("partitions would still wait for " + kafka::BrokerNames(still_awaited));
  return absl::OkStatus();
}

int RecoverTopics(Environment& env, const RecoverOptions& o) {
  const EnsembleAccess ensemble =
      ConnectToEnsemble(env, o.without.empty() || o.dry_run ? EnsembleUse::kRead : EnsembleUse::kChange);
  client::BlockingClient* const client = ensemble.client;
  if (client == nullptr) return ensemble.code;
  std::vector<RecoveryWait> waits;
  if (const int code = ReadRecoveryWaits(env, *client, o.name, &waits); code != kExitOk) return code;
  if (o.without.empty()) {
    PrintRecoveryWaits(env, waits);
    return kExitOk;
  }
  std::set<std::string> topics;
  for (const int32_t broker : o.without) {
    bool awaited = false;
    for (const RecoveryWait& wait : waits) {
      if (wait.broker != broker) continue;
      awaited = true;
      topics.insert(wait.topic);
    }
    if (!awaited) {
      return env.Refuse(absl::StrCat("no partition", o.name.empty() ? "" : " of ", o.name, " waits for broker ", broker,
                                     "; `synod topic recover` lists the partitions that wait"));
    }
  }
  const bool asks = env.io.in_is_terminal && !o.force;
  const absl::Status shown =
      o.dry_run || (asks && !env.settings.json) ? PreviewRecovery(env, client, topics, o.without) : absl::OkStatus();
  if (!shown.ok()) return env.Fail(shown);
  if (o.dry_run) {
    env.Notice("this was a dry run; nothing was changed");
    return kExitOk;
  }
  const std::string brokers = kafka::BrokerNames({o.without.begin(), o.without.end()});
  const std::string question =
      absl::StrCat("Recover ", Counted(topics.size(), "topic"), " without ", brokers,
                   "? Records that no other replica has are lost. Stop a broker that is only cut off first.");
  if (asks && !env.Confirm(question)) return env.Refuse("nothing was changed");
  for (const std::string& topic : topics) {
    const client::Error error = AddBrokersToLeaveOut(*client, topic, o.without, waits);
    if (!error.ok()) return env.Fail(error, cluster::RecoveryStatusPath(topic));
    const JsonValue json = {{"topic", topic}, {"without", o.without}};
    env.io.out << (env.settings.json ? JsonText(json)
                                     : absl::StrCat("Recovering ", Printable(topic), " without ", brokers))
               << std::endl;
  }
  return kExitOk;
}

}  // namespace

void AddRecoverVerb(CLI::App& topic, Environment& env, Run& run) {
  auto o = std::make_shared<RecoverOptions>();
  CLI::App* verb =
      topic.add_subcommand("recover", "List the partitions that wait for a broker's log, or recover them without it");
  verb->add_option("TOPIC", o->name, "Name of the topic; default: all topics");
  CLI::Option* without =
      verb->add_option("--without", o->without,
                       "Stop waiting for these brokers, such as 2,3; records that only they have are lost")
          ->type_name("BROKER")
          ->delimiter(',')
          ->allow_extra_args(false);
  verb->add_flag("--dry-run", o->dry_run, "Print what each partition may lose, and change nothing")->needs(without);
  verb->add_flag("-f,--force", o->force, "Do not ask for confirmation on a terminal");
  verb->callback([o, &env, &run] { run = [o, &env] { return RecoverTopics(env, *o); }; });
}

}  // namespace synod::cli
