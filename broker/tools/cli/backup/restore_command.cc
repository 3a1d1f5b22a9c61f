// topic restore: prints the plan, fills the topics, commits the groups' offsets, and makes the topics writable.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/store.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/accepted_loss.h"
#include "broker/tools/cli/backup/restore_target.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

// It keeps nothing but the topics, so it can be interrupted and run again.
class TopicRestore {
 public:
  TopicRestore(Environment* env, const TopicRestoreOptions& options, stores::ObjectStore* store,
               BrokerConnections* brokers, client::BlockingClient* client)
      : env_(*env), o_(options), store_(store), brokers_(*brokers), znodes_(client) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(brokers_.Refresh());
    SYNOD_RETURN_IF_ERROR(znodes_.CheckClusterId(brokers_.metadata().cluster_id));
    SYNOD_ASSIGN_OR_RETURN(const bool supported, znodes_.HasFeature(broker::cluster::kTopicLinksFeature));
    if (!supported)
      return absl::FailedPreconditionError(
          "a restore needs the feature topic.links; upgrade all brokers to 0.4 or later");
    SYNOD_ASSIGN_OR_RETURN(plan_, PlanRestore(o_, store_, brokers_, znodes_));
    PrintPlan();
    if (plan_.topics.empty())
      return o_.skip_existing ? absl::OkStatus() : absl::NotFoundError("there is no topic to restore");
    for (const RestoredTopic& topic : plan_.topics) {
      if (!topic.resumed) SYNOD_RETURN_IF_ERROR(CreateRestoredTopic(brokers_, topic, /*validate_only=*/true));
    }
    if (!o_.execute) {
      Say(env_, "plan", "Nothing was changed; add --execute to do this.");
      return absl::OkStatus();
    }
    const absl::Status status = Execute();
    return {status.code(),
            absl::StrCat(
                status.message(), ". The restore is not finished: ",
                absl::IsDataLoss(status)
                    ? "put back that object and run the command again, or delete the topic and try an earlier --to-time"
                    : "run the command again to go on, or delete its topics")};
  }

 private:
  void PrintPlan() const {
    for (const RestoredTopic& topic : plan_.topics) {
      Say(env_, "plan",
          absl::StrCat(topic.resumed ? "Resume " : "Restore ", topic.source,
                       topic.name == topic.source ? "" : " as " + topic.name, " to ", WallTime(topic.copy.sampled_ms),
                       ": ", Counted(topic.copy.partitions.size(), "partition"), ", ",
                       Counted(topic.replicas, "replica"), ", ", Grouped(topic.copy.LiveOffsets()), " offsets, ",
                       HumanBytes(topic.copy.bytes),
                       o_.groups ? ", " + Counted(topic.copy.groups.size(), "group") : ""));
    }
    const auto any = [this](const auto& test) { return std::ranges::any_of(plan_.topics, test); };
    if (!o_.groups && any([](const RestoredTopic& topic) { return !topic.copy.groups.empty(); }))
      Say(env_, "note", "the groups' offsets are not restored without --groups");
    if (any([](const RestoredTopic& topic) { return !topic.lifted.empty(); }))
      Say(env_, "note", "retention will be off, so that old records do not expire at once; see --keep-retention");
    for (const std::string& warning : plan_.warnings) Say(env_, "warning", warning);
  }

  absl::Status Execute() {
    // All at first, so that no client creates one of them.
    for (const RestoredTopic& topic : plan_.topics) {
      if (!topic.resumed) SYNOD_RETURN_IF_ERROR(CreateRestoredTopic(brokers_, topic, /*validate_only=*/false));
    }
    std::vector<client::Operation> promotions;
    for (const RestoredTopic& topic : plan_.topics) {
      SYNOD_RETURN_IF_ERROR(Fill(topic));
      SYNOD_ASSIGN_OR_RETURN(const kafka::Topic filled, brokers_.Topic(topic.name));
      promotions.push_back(client::Operation::Delete(broker::cluster::LinkedTopicPath(IdOfTopic(filled))));
    }
    if (o_.groups) SYNOD_RETURN_IF_ERROR(CommitGroups());
    if (broker::cluster::Loss loss = LossOfRestore(); !loss.ranges.empty())
      AddAcceptedLoss(std::move(loss), &promotions);
    while (!promotions.empty()) {
      const auto first =
          promotions.end() - std::min<ptrdiff_t>(std::ssize(promotions), broker::cluster::Store::kMaxWrites);
      SYNOD_RETURN_IF_ERROR(znodes_.Commit({first, promotions.end()}, "the restored topics"));
      promotions.erase(first, promotions.end());
    }
    std::vector<std::string> names;
    for (const RestoredTopic& topic : plan_.topics) {
      names.push_back(topic.name);
      if (topic.lifted.empty()) continue;
      Say(env_, "note",
          absl::StrCat("to turn retention on again: synod topic alter ", topic.name, " --config ",
                       absl::StrJoin(topic.lifted, " --config ", absl::PairFormatter("="))));
    }
    Say(env_, "done", "Restored " + SomeNames(names) + ". Restart the producers before they write.");
    return absl::OkStatus();
  }

  // A complete copy under another name replaces nothing, so it is left out.
  broker::cluster::Loss LossOfRestore() const {
    broker::cluster::Loss loss{.kind = broker::cluster::kRestoreLoss};
    int64_t point_ms = INT64_MAX, missed = 0;
    for (const RestoredTopic& topic : plan_.topics) {
      if (topic.name != topic.source && topic.copy.missed == 0) continue;
      point_ms = std::min(point_ms, topic.copy.sampled_ms);
      missed += topic.copy.missed;
      for (int32_t i = 0; i < std::ssize(topic.copy.partitions); ++i)
        loss.Add({{topic.name, i}, topic.copy.partitions[i].end});
    }
    loss.reason = absl::StrCat("`synod topic restore` did not restore what was written after ", WallTime(point_ms));
    if (missed > 0) absl::StrAppend(&loss.reason, ", nor ", missed, " earlier offsets that the backup had missed");
    return loss;
  }

  absl::Status Fill(const RestoredTopic& topic) {
    SYNOD_RETURN_IF_ERROR(brokers_.Refresh(std::vector{topic.name}));
    Progress bar(env_.ProgressStream(), "restore " + topic.name + ", bytes", topic.copy.bytes);
    const auto append = [&](const std::vector<topic_backup::Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
      if (env_.interrupted()) return absl::CancelledError("interrupted");
      return AppendToRestoredTopic(brokers_, topic.name, appends);
    };
    const absl::Status status = topic_backup::Restore(store_, topic.copy, append, [&bar](uint64_t bytes) {
      bar.Advance(bytes);
      return absl::OkStatus();
    });
    bar.Wipe();
    if (!status.ok()) return {status.code(), absl::StrCat(topic.name, ": ", status.message())};
    SYNOD_ASSIGN_OR_RETURN(const auto producers, brokers_.Retry([&] {
      return RetryIfUnavailable(ProducersOf(brokers_, PartitionsOfTopics(brokers_, {topic.name})));
    }));
    for (const PartitionProducer& producer : producers) {
      if (producer.open_from < 0) continue;
      Say(env_, "warning",
          absl::StrCat(producer.partition.ToString(), ": the transaction of producer ", producer.id, " from offset ",
                       producer.open_from, " was open, and will be aborted"));
    }
    Say(env_, "step", topic.name + " has all its records.");
    return absl::OkStatus();
  }

  absl::Status CommitGroups() {
    std::map<std::string, std::pair<Offsets, kafka::OffsetMetadata>> groups;
    for (const RestoredTopic& topic : plan_.topics) {
      for (const auto& [group, offsets] : topic.copy.groups) {
        for (const auto& [partition, committed] : offsets) {
          groups[group].first[{topic.name, partition}] = committed.offset;
          groups[group].second[{topic.name, partition}] = committed.metadata;
        }
      }
    }
    for (const auto& entry : groups) {
      const auto commit = [&]() -> absl::StatusOr<bool> {
        SYNOD_ASSIGN_OR_RETURN(const GroupDescription described, DescribeGroup(brokers_, entry.first));
        if (!described.members.empty())
          return absl::FailedPreconditionError("it has members; stop them, or leave out --groups");
        SYNOD_RETURN_IF_ERROR(CommitOffsets(brokers_, entry.first, entry.second.first, entry.second.second));
        return true;
      };
      const absl::Status status = brokers_.Retry([&] { return RetryIfUnavailable(commit()); }).status();
      if (!status.ok()) return {status.code(), absl::StrCat("group ", entry.first, ": ", status.message())};
    }
    Say(env_, "step", "Committed the offsets of " + Counted(groups.size(), "group") + ".");
    return absl::OkStatus();
  }

  Environment& env_;
  const TopicRestoreOptions& o_;
  stores::ObjectStore* const store_;
  BrokerConnections& brokers_;
  ClusterZnodes znodes_;
  RestorePlan plan_;
};

int RunTopicRestore(Environment& env, const TopicRestoreOptions& o, stores::ObjectStore* store) {
  if (!o.as.empty() && o.topics.size() != 1) return env.UsageError("--as needs exactly one TOPIC");
  if (o.as.starts_with("__")) return env.UsageError("--as " + o.as + ": names that begin with __ are reserved");
  client::BlockingClient* const client = env.Session();
  if (client == nullptr) return kExitUsage;
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  const absl::Status status = TopicRestore(&env, o, store, access.brokers.get(), client).Run();
  if (status.ok()) return kExitOk;
  return env.interrupted() ? env.Interrupted("run the command again to go on") : env.Fail(status);
}

}  // namespace

void AddTopicRestoreVerb(CLI::App& topic, Environment& env, Run& run) {
  const auto o = std::make_shared<TopicRestoreOptions>();
  CLI::App* verb = topic.add_subcommand("restore", "Restore topics from a backup, with their records at their offsets");
  o->AddTo(verb);
  verb->add_option("TOPIC", o->topics, "Default: all topics of the restore point");
  verb->add_option("--as", o->as, "Give the one TOPIC this name")->type_name("NAME");
  verb->add_flag("--groups", o->groups, "Also commit the groups' offsets; the groups must have no members");
  verb->add_option("--replication-factor", o->replication_factor, "Default: as in the backup")
      ->check(CLI::Range(1, INT16_MAX).description(""));
  verb->add_flag("--keep-retention", o->keep_retention, "Leave retention on, so that old records can expire at once");
  verb->add_flag("--skip-existing", o->skip_existing, "Leave out the topics that exist, instead of refusing");
  verb->add_flag("--execute", o->execute, "Do it; otherwise only the plan is printed");
  verb->footer(
      "Examples:\n"
      "  synod topic restore /backups/topics orders --as orders-old --to-time 2026-03-01T14:30:00Z\n"
      "  synod topic restore s3://backups/prod --store-config store.properties --groups --execute");
  verb->callback([o, &env, &run] {
    run = [o, &env] {
      return o->Run(env, [&](stores::ObjectStore* store, Interrupts&) { return RunTopicRestore(env, *o, store); });
    };
  });
}

}  // namespace synod::cli
