// broker disks.
#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/placement/disk_plan.h"
#include "broker/tools/client/configs.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

struct DisksArguments {
  int32_t id = -1;  // -1: all
  std::optional<std::string> path, throttle;
  std::string stall_timeout = "2m";
};

std::set<std::string> DirectoriesThatAre(const std::string& wanted, const StoredCluster& stored, int32_t id) {
  std::set<std::string> paths;
  if (!stored.health.conditions.contains(id)) return paths;
  for (const auto& [path, state] : stored.health.conditions.at(id).directories) {
    if (state == wanted) paths.insert(path);
  }
  return paths;
}

int ListDisks(Environment& env, BrokerConnections& connections, const StoredCluster& stored,
              const std::set<int32_t>& ids) {
  const auto text = [](int64_t bytes) { return bytes < 0 ? "-" : HumanBytes(static_cast<uint64_t>(bytes)); };
  const auto json = [](int64_t bytes) { return bytes < 0 ? JsonValue() : JsonValue(bytes); };
  std::vector<std::vector<std::string>> rows = {
      {"BROKER", "PATH", "REPLICAS", "INCOMING", "SIZE", "FREE", "CAPACITY", "STATE"}};
  int code = kExitOk;
  for (const int32_t id : ids) {
    const auto usage = connections.Ask(id, [](auto& to) { return kafka::DescribeLogDirs(to); });
    if (!usage.ok()) {
      code = env.Fail(usage.status());
      continue;
    }
    const std::set<std::string> slow = DirectoriesThatAre("slow", stored, id);
    const std::set<std::string> full = DirectoriesThatAre("full", stored, id);
    for (const kafka::LogDir& dir : usage->directories) {
      int64_t size = dir.offline ? -1 : 0;
      for (const auto& [name, bytes] : dir.replicas) size += bytes;
      const std::string state = dir.offline ? "offline" : slow.contains(dir.path) ? "slow" : "online";
      if (env.settings.json) {
        env.io.out << JsonText({{"broker", id},
                                {"path", dir.path},
                                {"state", state},
                                {"cordoned", dir.cordoned},
                                {"full", full.contains(dir.path)},
                                {"replicas", dir.replicas.size()},
                                {"incoming", dir.incoming.size()},
                                {"size_bytes", json(size)},
                                {"free_bytes", json(dir.free_bytes)},
                                {"total_bytes", json(dir.total_bytes)}})
                   << "\n";
      }
      rows.push_back({absl::StrCat(id), dir.path, dir.offline ? "-" : absl::StrCat(dir.replicas.size()),
                      absl::StrCat(dir.incoming.size()), text(size), text(dir.free_bytes), text(dir.total_bytes),
                      state + (full.contains(dir.path) ? ", full" : "") + (dir.cordoned ? ", cordoned" : "")});
    }
  }
  if (!env.settings.json && rows.size() > 1) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  return code;
}

absl::StatusOr<std::monostate> SetMoveThrottle(kafka::KafkaConnection& connection, int32_t id, int64_t throttle) {
  const auto rate = throttle == 0 ? std::nullopt : std::optional(absl::StrCat(throttle));
  SYNOD_RETURN_IF_ERROR(kafka::AlterBrokerConfig(connection, id, std::string(broker::cluster::kLogDirMoveRate), rate));
  return std::monostate();
}

struct Emptying {
  int32_t id = 0;
  std::string path;
  std::set<std::string> slow;
  std::optional<int64_t> throttle;
  absl::Duration stall_timeout;
};

// Plans anew at every look, so it also moves new replicas and repeats abandoned moves. Returns the last plan.
absl::StatusOr<EmptyingPlan> MoveUntilEmpty(Environment& env, kafka::KafkaConnection& connection, const Emptying& job) {
  const auto look = [&]() -> absl::StatusOr<EmptyingPlan> {
    SYNOD_ASSIGN_OR_RETURN(const auto usage, kafka::DescribeLogDirs(connection));
    return PlanEmptying(usage, job.path, job.slow);
  };
  SYNOD_ASSIGN_OR_RETURN(EmptyingPlan plan, look());
  if (job.throttle.has_value()) SYNOD_RETURN_IF_ERROR(SetMoveThrottle(connection, job.id, *job.throttle).status());
  const int64_t total = plan.bytes;
  Progress bar(env.ProgressStream(), "moving replicas; MiB", static_cast<uint64_t>(total >> 20));
  size_t replicas = 0;
  int64_t least_bytes = total;
  const auto move = [&]() -> absl::StatusOr<std::string> {
    SYNOD_ASSIGN_OR_RETURN(plan, look());
    if (plan.replicas == 0) return "";
    // The text changes only with progress, which restarts the time limit.
    if (std::exchange(replicas, plan.replicas) != plan.replicas || plan.bytes < least_bytes) least_bytes = plan.bytes;
    if (!plan.moves.empty() && !env.interrupted())
      SYNOD_RETURN_IF_ERROR(kafka::AlterReplicaLogDirs(connection, plan.moves));
    bar.Set(static_cast<uint64_t>(std::max<int64_t>(total - plan.bytes, 0) >> 20));
    return absl::StrCat("replicas left in ", job.path, ": ", replicas, ", with ",
                        Grouped(static_cast<uint64_t>(least_bytes)), " bytes to copy");
  };
  const auto stalled = [&](const std::string& why) {
    return absl::FailedPreconditionError(absl::StrCat(
        "no progress for ", absl::FormatDuration(job.stall_timeout), "; ", why,
        ". The moves continue. --throttle must exceed what producers write; if it does, see the broker's log"));
  };
  // The connection is not opened again, so every error ends the wait.
  absl::StatusOr<std::string> left;
  const Wait wait = {.limit = job.stall_timeout, .overdue = stalled, .limit_is_for_each_obstacle = true, .bar = &bar};
  SYNOD_RETURN_IF_ERROR(WaitUntilClear(env, wait, [&](const Interrupts&) { return (left = move()).value_or(""); }));
  SYNOD_RETURN_IF_ERROR(left.status());
  return plan;
}

int EmptyDisk(Environment& env, BrokerConnections& connections, const Emptying& job) {
  const auto last = connections.Ask(job.id, [&](auto& to) { return MoveUntilEmpty(env, to, job); });
  if (env.interrupted()) return env.Interrupted("moves that have started continue; run the command again to wait");
  if (!last.ok()) return env.Fail(last.status());
  if (env.settings.json) {
    env.io.out << JsonText({{"broker", job.id}, {"path", job.path}, {"replicas", 0}, {"cordoned", last->cordoned}})
               << std::endl;
  } else {
    env.io.out << "Log directory " << env.Shown(job.path) << " of broker " << job.id << " now has no replicas."
               << (last->cordoned ? "" : " It can get new ones until it is in cordoned.log.dirs.") << std::endl;
  }
  return kExitOk;
}

int Disks(Environment& env, const DisksArguments& arguments) {
  const std::optional<int64_t> throttle = arguments.throttle ? ParseByteRate(*arguments.throttle) : std::nullopt;
  if (arguments.throttle && !throttle) return env.UsageError(NotAThrottle(*arguments.throttle));
  const std::optional<absl::Duration> stall_timeout = ParseTime(arguments.stall_timeout);
  if (!stall_timeout.has_value()) return env.UsageError("--stall-timeout: " + NotATime(arguments.stall_timeout));
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  BrokerConnections& connections = *access.brokers;
  std::set<int32_t> ids;
  for (const auto& [id, broker] : connections.metadata().brokers) {
    if (arguments.id < 0 || id == arguments.id) ids.insert(id);
  }
  if (arguments.id >= 0 && ids.empty())
    return env.Refuse(absl::StrCat("broker ", arguments.id, " is not running; `synod broker list` lists the brokers"));
  const StoredCluster stored = StoredBrokersIfKnown(env, *access.brokers->security());
  if (!arguments.path.has_value() && throttle.has_value()) {
    const auto set = connections.Ask(
        arguments.id, [&, rate = *throttle](auto& to) { return SetMoveThrottle(to, arguments.id, rate); });
    if (!set.ok()) return env.Fail(set.status());
  }
  if (!arguments.path.has_value()) return ListDisks(env, connections, stored, ids);
  return EmptyDisk(
      env, connections,
      {arguments.id, *arguments.path, DirectoriesThatAre("slow", stored, arguments.id), throttle, *stall_timeout});
}

}  // namespace

void AddDisksVerb(CLI::App& broker, Environment& env, Run& run) {
  auto arguments = std::make_shared<DisksArguments>();
  CLI::App* verb = broker.add_subcommand("disks", "List the log directories of the running brokers, or empty one");
  CLI::Option* id =
      verb->add_option("ID", arguments->id, "Id of the broker (default: all)")->check(CLI::Range(0, INT32_MAX));
  CLI::Option* empty = verb->add_option("--empty", arguments->path,
                                        "Move the replicas in this directory to the broker's other ones, and wait")
                           ->needs(id);
  verb->add_option("--throttle", arguments->throttle,
                   "Bytes per second for these and later moves within the broker, with an optional K, M or G (0: "
                   "remove its limit)")
      ->needs(id);
  verb->add_option("--stall-timeout", arguments->stall_timeout, "Fail after this TIME without progress (default 2m)")
      ->needs(empty);
  verb->callback([arguments, &env, &run] { run = [arguments, &env] { return Disks(env, *arguments); }; });
}

}  // namespace synod::cli
