#include "broker/tools/cli/placement/reassignment_commands.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/kafka_security.h"
#include "broker/tools/cli/placement/reassignment_run.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/waiting.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {
namespace {

constexpr size_t kObstaclesShown = 5;
constexpr char kHowToResume[] =
    "Moves that have started continue, with their throttles. Run the command again to resume, or with --cancel to take "
    "them back";

std::string MoveBytesText(int64_t bytes) { return HumanBytes(static_cast<uint64_t>(bytes)); }

JsonValue MoveJson(const char* event, const PartitionMove& move) {
  return {{"event", event},
          {"topic", move.partition.topic},
          {"partition", move.partition.partition},
          {"from", move.from},
          {"to", move.to},
          {"bytes", move.bytes}};
}

JsonValue MoveTotalsJson(const char* event, const MoveTotals& totals) {
  return {{"event", event},
          {"partitions", totals.partitions},
          {"partitions_done", totals.partitions_done},
          {"bytes", totals.bytes},
          {"bytes_done", totals.bytes_done}};
}

// One invocation of either command.
class MoveCommand {
 public:
  MoveCommand(Environment& env, client::BlockingClient* client, const ReassignmentOptions& options, std::string name)
      : env_(env),
        options_(options),
        name_(std::move(name)),
        store_(client, {options.security->protocol, env.settings.broker_listener}),
        run_(&store_, options, [this](const PartitionMove& move) { moved_.push_back(move); }) {}

  int DryRun() {
    if (const absl::Status prepared = Prepare(); !prepared.ok()) return env_.Fail(prepared);
    std::vector<std::vector<std::string>> rows = {{"PARTITION", "FROM", "TO", "TO COPY"}};
    for (const PartitionMove& move : run_.Remaining()) {
      if (env_.settings.json) env_.io.out << JsonText(MoveJson("planned", move)) << "\n";
      rows.push_back({ToString(move.partition), IdList(move.from), IdList(move.to), MoveBytesText(move.bytes)});
    }
    if (!env_.settings.json && rows.size() > 1) env_.io.out << AlignedTable(rows);
    Print(MoveTotalsJson("plan", run_.Totals()), PlanText() + " This was a dry run; nothing was changed.");
    return kExitOk;
  }

  int Execute(absl::Duration stall_timeout) {
    Interrupts interrupts;
    absl::Status status = Lock();
    if (interrupts.interrupted()) return env_.Interrupted();
    if (status.ok()) status = Prepare();
    if (!status.ok()) return env_.Fail(status);
    Print(MoveTotalsJson("plan", run_.Totals()), PlanText());

    absl::Duration last_progress = client::MonotonicNow();
    const auto step = [&](const Interrupts&) -> absl::StatusOr<std::string> {
      const size_t finished = run_.Totals().partitions_done;
      const absl::Status stepped = run_.Step();
      const bool progress = run_.TakeProgress();
      ShowProgress(progress);
      if (run_.done()) return "";
      if (progress) last_progress = client::MonotonicNow();
      if (client::MonotonicNow() - last_progress > stall_timeout)
        return absl::FailedPreconditionError(StallText(stall_timeout, stepped));
      SYNOD_RETURN_IF_ERROR(stepped);
      return run_.Totals().partitions_done > finished ? "" : TotalsText() + " are done";
    };
    // Each finished partition begins a new wait, whose pauses are short again.
    const Wait wait = {.limit = absl::InfiniteDuration(), .first_told = absl::Seconds(15), .bar = &bar_};
    while (status.ok() && !run_.done()) status = WaitUntilClear(env_, wait, step);
    if (run_.done()) return Conclude();
    bar_.Wipe();
    if (interrupts.interrupted()) return env_.Interrupted(absl::StrCat(TotalsText(), " are done. ", kHowToResume));
    return env_.Refuse(absl::StrCat(status.message(), ". ", kHowToResume));
  }

 private:
  // The lock of a command that was killed lasts until its session expires.
  absl::Status Lock() {
    const auto overdue = [](const std::string& holder) {
      return absl::FailedPreconditionError(holder + " is still running; wait for it, or interrupt it");
    };
    const auto tell = [this](const std::string& holder) { env_.Notice("waiting for " + holder + " to end"); };
    absl::Status locked;
    SYNOD_RETURN_IF_ERROR(WaitUntilClear(
        env_, {2 * env_.settings.session_timeout, overdue, tell, absl::ZeroDuration()}, [&](const Interrupts&) {
          locked = store_.Lock("synod " + name_);
          return absl::IsAlreadyExists(locked) ? absl::StrCat("`", locked.message(), "`") : "";
        }));
    return locked;
  }

  // Also rejects what is probably a typing error.
  absl::Status Prepare() {
    SYNOD_ASSIGN_OR_RETURN(const ClusterLayout layout, store_.ReadLayout());
    if (options_.cancel) return run_.Prepare();
    if (layout.racks.empty() && (options_.goal.rebalance || layout.topics.empty())) {
      return absl::FailedPreconditionError(
          "no broker is running; set --servers to the brokers' zookeeper.connect, including the chroot");
    }
    for (const std::string& topic : options_.goal.topics) {
      if (!layout.topics.contains(topic) && !layout.unreadable_topics.contains(topic))
        return absl::NotFoundError("topic " + topic + " does not exist; `synod topic list` lists the topics");
    }
    for (const int32_t id : options_.goal.leaving) {
      SYNOD_ASSIGN_OR_RETURN(const BrokerRoles roles, store_.ReadRoles(id));
      const auto uses = [id](const auto& entry) { return HasBroker(entry.second.replicas, id); };
      if (roles.known || layout.racks.contains(id) ||
          std::any_of(layout.partitions.begin(), layout.partitions.end(), uses))
        continue;
      return absl::NotFoundError(absl::StrCat("there is no broker ", id, "; `synod broker list` lists the brokers"));
    }
    SYNOD_RETURN_IF_ERROR(run_.Prepare());
    for (const int32_t id : run_.UnmeasuredBrokers()) {
      env_.Notice(absl::StrCat(
          "broker ", id,
          " does not report its log sizes, so a move may fill a disk; check that broker, and --command-config"));
    }
    // No refusal: a broker whose directory failed after its start does take replicas.
    for (const int32_t id : run_.ImpairedTargets()) {
      env_.Notice(absl::StrCat("broker ", id,
                               " has an offline log directory; if it started without it, moves to it wait until that "
                               "directory is online or removed. See `synod broker disks ",
                               id, "`"));
    }
    return absl::OkStatus();
  }

  void Print(const JsonValue& json, const std::string& text) {
    bar_.Wipe();
    env_.io.out << (env_.settings.json ? JsonText(json) : env_.Shown(text)) << std::endl;
  }

  std::string PlanText() const {
    const MoveTotals totals = run_.Totals();
    if (options_.cancel) return absl::StrCat("Moves to cancel: ", totals.partitions, ".");
    if (totals.partitions == 0) return "No replica needs to move.";
    return absl::StrCat(
        "Partitions to reassign: ", totals.partitions, ", with ", MoveBytesText(totals.bytes), " to copy; at most ",
        options_.max_moves, " at a time, ",
        options_.throttle == 0 ? "unthrottled." : "at up to " + MoveBytesText(options_.throttle) + "/s per broker.");
  }

  std::string TotalsText() const {
    const MoveTotals totals = run_.Totals();
    return absl::StrCat(totals.partitions_done, " of ", totals.partitions, " partitions, ",
                        MoveBytesText(totals.bytes_done), " of ", MoveBytesText(totals.bytes));
  }

  void ShowProgress(bool advanced) {
    for (const PartitionMove& move : std::exchange(moved_, {})) {
      Print(MoveJson("moved", move), options_.cancel
                                         ? absl::StrCat(ToString(move.partition), " stays on ", IdList(move.to))
                                         : absl::StrCat("Moved ", ToString(move.partition), " from ", IdList(move.from),
                                                        " to ", IdList(move.to), " (", TotalsText(), ")"));
    }
    const MoveTotals totals = run_.Totals();
    if (advanced && env_.settings.json) Print(MoveTotalsJson("progress", totals), "");
    bar_.Retitle(absl::StrCat(totals.partitions_done, " of ", totals.partitions, " partitions; MiB"),
                 static_cast<uint64_t>(totals.bytes >> 20));
    bar_.Set(static_cast<uint64_t>(totals.bytes_done >> 20));
  }

  std::string StallText(absl::Duration timeout, const absl::Status& last_step) const {
    std::vector<std::string> reasons = {std::string(last_step.message())};
    if (last_step.ok()) reasons = run_.Obstacles();
    if (reasons.size() > kObstaclesShown) {
      reasons[kObstaclesShown] = absl::StrCat(reasons.size() - kObstaclesShown, " more partitions are waiting");
      reasons.resize(kObstaclesShown + 1);
    }
    return absl::StrCat("no progress for ", absl::FormatDuration(timeout), ". ", absl::StrJoin(reasons, ". "));
  }

  int Conclude() {
    if (const size_t factor = options_.goal.replication_factor; factor > 0 && !options_.cancel) {
      const std::string& topic = *options_.goal.topics.begin();
      bar_.Wipe();
      if (!run_.layout().topics.contains(topic)) return env_.Refuse("topic " + topic + " was deleted meanwhile");
      Print(MoveTotalsJson("done", run_.Totals()),
            absl::StrCat("Topic ", topic, " has replication factor ", factor, "."));
      return kExitOk;
    }
    if (options_.cancel || options_.goal.rebalance) {
      const char* const balanced =
          options_.goal.by_bytes ? "Bytes and preferred leaders are as even as moves of single replicas make them."
                                 : "Replicas and preferred leaders are balanced.";
      Print(MoveTotalsJson("done", run_.Totals()), options_.cancel ? "The throttles are removed." : balanced);
      return kExitOk;
    }
    for (const int32_t id : options_.goal.leaving) {
      const auto roles = store_.ReadRoles(id);
      if (!roles.ok()) return env_.Fail(roles.status());
      const bool live = run_.layout().racks.contains(id);
      if (roles->quarantined_topics > 0) {
        const std::string kept = absl::StrCat("broker ", id, " has no replicas, but may have the only copy of topics ",
                                              "in quarantine; `synod topic quarantine` lists them");
        bar_.Wipe();
        // A broker that is down cannot withdraw its reports, so a refusal would be permanent.
        if (live) return env_.Refuse(kept + ". Adopt or purge them, then run the drain again");
        env_.Notice(kept);
      }
      // The id is about to be retired, and a later broker with it must not start in maintenance.
      if (const absl::Status ended = live ? absl::OkStatus() : store_.SetMaintenance(id, false); !ended.ok())
        return env_.Fail(ended);
      std::string text = absl::StrCat("Broker ", id, " has no replicas and ", live ? "can be stopped." : "is down.");
      if (live) {
        absl::StrAppend(&text, " Use SIGTERM, which hands over its ", roles->group_slots, " group coordinator slots",
                        roles->controller ? " and the controller role" : "",
                        ". Until then, new topics can get replicas on it.");
      }
      if (roles->known)
        absl::StrAppend(&text, " To retire its id, ", live ? "then " : "", "run `synod rm /synod/known_brokers/", id,
                        "`.");
      Print({{"event", "drained"},
             {"broker", id},
             {"running", live},
             {"controller", roles->controller},
             {"group_slots", roles->group_slots}},
            text);
    }
    if (env_.settings.json) Print(MoveTotalsJson("done", run_.Totals()), "");
    return kExitOk;
  }

  Environment& env_;
  const ReassignmentOptions options_;
  const std::string name_;
  ReassignmentStore store_;
  std::vector<PartitionMove> moved_;  // not printed yet
  ReassignmentRun run_;
  Progress bar_{env_.ProgressStream(), "", 0};
};

}  // namespace

int MoveReplicas(Environment& env, const MoveArguments& arguments) {
  const std::optional<int64_t> throttle = ParseByteRate(arguments.throttle);
  if (!throttle.has_value()) return env.UsageError(NotAThrottle(arguments.throttle));
  const std::optional<absl::Duration> stall_timeout = ParseTime(arguments.stall_timeout);
  if (!stall_timeout.has_value()) return env.UsageError("--stall-timeout: " + NotATime(arguments.stall_timeout));
  const EnsembleAccess ensemble = ConnectToEnsemble(env, arguments.dry_run ? EnsembleUse::kRead : EnsembleUse::kChange);
  client::BlockingClient* const client = ensemble.client;
  if (client == nullptr) return ensemble.code;
  ReassignmentOptions options;
  int code = kExitOk;
  options.security = BrokerSecurity(env, &code);
  if (options.security == nullptr) return code;
  options.goal.leaving.insert(arguments.brokers.begin(), arguments.brokers.end());
  options.goal.rebalance = arguments.rebalance;
  options.goal.replication_factor = arguments.replication_factor;
  options.goal.by_bytes = arguments.by == "bytes";
  options.goal.topics.insert(arguments.topics.begin(), arguments.topics.end());
  options.throttle = *throttle;
  options.max_moves = arguments.max_moves;
  options.cancel = arguments.cancel;
  options.broker_timeout = std::min(options.broker_timeout, env.settings.timeout);
  std::string name = arguments.rebalance ? "topic rebalance" : "broker drain " + absl::StrJoin(arguments.brokers, " ");
  if (arguments.replication_factor > 0) name = "topic alter " + arguments.topics.front();
  MoveCommand command(env, client, options, name);
  return arguments.dry_run ? command.DryRun() : command.Execute(*stall_timeout);
}

void AddMoveOptions(CLI::App* verb, MoveArguments* arguments, CLI::Option* needed) {
  const std::vector<CLI::Option*> options = {
      verb->add_option(
          "--throttle", arguments->throttle,
          "Bytes per second that each broker may copy, with an optional K, M or G (default 50M; 0: no limit)"),
      verb->add_option("--max-moves", arguments->max_moves, "Partitions that move at the same time (default 10)")
          ->check(CLI::Range(1, 200)),
      verb->add_option("--stall-timeout", arguments->stall_timeout,
                       "Fail with the reason after this TIME without progress (default 2m)"),
      verb->add_flag("--dry-run", arguments->dry_run, "Print the moves and change nothing"),
      verb->add_flag("--cancel", arguments->cancel,
                     "Take back the unfinished moves of an interrupted command, and remove its throttles")};
  for (CLI::Option* const option : options) {
    if (needed != nullptr) option->needs(needed);
  }
  verb->footer(
      "A move of replicas can be interrupted; run the command again to resume. It needs --servers, not --brokers.");
}

void AddDrain(CLI::App& broker, Environment& env, Run& run) {
  auto arguments = std::make_shared<MoveArguments>();
  CLI::App* verb = broker.add_subcommand("drain", "Move all replicas off brokers, whether they are running or not");
  verb->add_option("ID", arguments->brokers, "Ids of the brokers")->required()->check(CLI::Range(0, INT32_MAX));
  AddMoveOptions(verb, arguments.get());
  verb->callback([arguments, &env, &run] { run = [arguments, &env] { return MoveReplicas(env, *arguments); }; });
}

void AddRebalance(CLI::App& topic, Environment& env, Run& run) {
  auto arguments = std::make_shared<MoveArguments>();
  arguments->rebalance = true;
  CLI::App* verb = topic.add_subcommand("rebalance", "Spread replicas and preferred leaders evenly over the brokers");
  verb->add_option("TOPIC", arguments->topics, "Topics to spread (default: all)");
  verb->add_option("--by", arguments->by, "What to even out: replicas (default) or bytes")
      ->check(CLI::IsMember({"replicas", "bytes"}));
  verb->add_option("--exclude", arguments->brokers, "Leave this broker without replicas of the topics; repeatable")
      ->allow_extra_args(false)
      ->check(CLI::Range(0, INT32_MAX));
  AddMoveOptions(verb, arguments.get());
  verb->callback([arguments, &env, &run] { run = [arguments, &env] { return MoveReplicas(env, *arguments); }; });
}

}  // namespace synod::cli
