// topic restore: prints the plan, fills the topics, commits the groups' offsets, and makes the topics writable.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/store.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/backup/restore_checks.h"
#include "broker/tools/cli/backup/restore_offsets.h"
#include "broker/tools/cli/backup/restore_target.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/recovery/accepted_loss.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

// All that it has done is in the cluster, so it can be interrupted at any step and run again (P11).
class TopicRestore {
 public:
  TopicRestore(Environment* env, const TopicRestoreOptions& options, stores::ObjectStore* store,
               BrokerConnections* brokers, client::BlockingClient* client)
      : env_(*env), o_(options), store_(store), brokers_(*brokers), znodes_(client) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(brokers_.Refresh(std::vector<std::string>()));
    SYNOD_ASSIGN_OR_RETURN(const bool supported, znodes_.HasFeature(broker::cluster::kTopicLinksFeature));
    if (!supported)
      return absl::FailedPreconditionError(
          "a restore needs the feature topic.links; upgrade all brokers to 0.4 or later");
    SYNOD_ASSIGN_OR_RETURN(const RestoreState state, ReadRestoreState(znodes_));
    SYNOD_ASSIGN_OR_RETURN(plan_, PlanRestore(env_, o_, store_, state));
    if (!plan_.topics.empty()) {
      const bool records_loss = o_.salvage || !LossOfRestore().ranges.empty();
      SYNOD_ASSIGN_OR_RETURN(request_bytes_, CheckTopicRestore(brokers_, znodes_, Groups(), records_loss, &plan_));
    }
    PrintPlan();
    SYNOD_RETURN_IF_ERROR(plan_.Refusal());
    if (plan_.topics.empty() && plan_.finished.empty() && plan_.left_out.empty())
      return o_.skip_existing ? absl::OkStatus() : absl::NotFoundError("there is no topic to restore");
    if (!o_.execute) {
      Say(env_, "plan", "Nothing was changed; add --execute to do this.");
      return absl::OkStatus();
    }
    if (const absl::Status status = plan_.topics.empty() ? absl::OkStatus() : Execute(); !status.ok()) {
      if (absl::IsAlreadyExists(status))
        return absl::AlreadyExistsError(absl::StrCat(
            status.message(), ". A client or another restore has just created it; see the plan without --execute"));
      return {status.code(),
              absl::StrCat(status.message(), ". The restore is not finished",
                           point_is_gone_ ? "" : ": run the command again to go on, or delete its topics")};
    }
    PrintOutcome();
    if (damaged_.empty()) SYNOD_RETURN_IF_ERROR(ForgetRecords());
    return Shortfall();
  }

 private:
  using GapPlaces = std::set<std::tuple<size_t, int32_t, int64_t>>;  // topic, partition and first offset
  struct MetGaps {
    uint32_t gaps = 0, crc = 0;
  };

  // OK if every topic that was wanted is restored.
  absl::Status Shortfall() const {
    std::vector<std::string> parts;
    if (!damaged_.empty()) {
      parts.push_back(
          "these topics are not finished, and take no records: " + SomeNames(damaged_) +
          (unreadable_.ok()
               ? "; put back the damaged or missing objects and run the command again, add --salvage to go on without "
                 "their records, or delete these topics and try an earlier --to-time"
               : "; run the command again when their objects can be read. To go on without such an object, move it out "
                 "of the store and add --salvage"));
    }
    if (!plan_.left_out.empty()) {
      parts.push_back("these topics are not restored, because the point has no complete copy of them: " +
                      SomeNames(plan_.left_out) + "; name them to search the earlier points");
    }
    if (parts.empty()) return absl::OkStatus();
    return {unreadable_.ok() ? absl::StatusCode::kDataLoss : unreadable_.code(), absl::StrJoin(parts, ". Also, ")};
  }

  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    names.reserve(plan_.topics.size());
    for (const RestoredTopic& topic : plan_.topics) names.push_back(topic.name);
    return names;
  }

  RestoredGroups Groups() const {
    RestoredGroups groups;
    for (const RestoredTopic& topic : plan_.topics) {
      if (o_.groups) AddGroupsOf(topic, &groups);
    }
    return groups;
  }

  void PrintPlan() const {
    for (const RestoredTopic& topic : plan_.topics) {
      const absl::Duration behind = absl::Seconds((topic.point.time_ms - topic.copy.sampled_ms) / 1000);
      Say(env_, "plan",
          absl::StrCat(topic.stage == RestoredTopic::Stage::kBegun ? "Resume " : "Restore ", topic.source,
                       topic.name == topic.source ? "" : " as " + topic.name, " to ", PointTime(topic.point.time_ms),
                       behind < absl::Minutes(1) ? "" : " (its copy is " + absl::FormatDuration(behind) + " older)",
                       ": ", Counted(topic.copy.partitions.size(), "partition"), ", ",
                       Counted(topic.replicas, "replica"), ", ", Grouped(topic.copy.LiveOffsets()),
                       topic.copy.LiveOffsets() == 1 ? " offset, " : " offsets, ", HumanBytes(topic.copy.bytes),
                       o_.groups ? ", " + Counted(topic.copy.groups.size(), "group") : ""));
    }
    std::vector<std::string> finished;
    finished.reserve(plan_.finished.size());
    for (const RestoredTopic& topic : plan_.finished) finished.push_back(topic.name);
    if (!finished.empty())
      Say(env_, "note",
          "these topics are finished already, and they and their offsets stay as they are: " + SomeNames(finished));
    const auto any = [this](const auto& test) { return std::ranges::any_of(plan_.topics, test); };
    if (!o_.groups && any([](const RestoredTopic& topic) { return !topic.copy.groups.empty(); }))
      Say(env_, "note", "the groups' offsets are not restored without --groups");
    if (any([](const RestoredTopic& topic) { return !topic.lifted.empty(); }))
      Say(env_, "note", "retention will be off, so that old records do not expire at once; see --keep-retention");
    Say(env_, "note", absl::StrCat("a backup lacks the progress of share groups. ", kShareStartAdvice));
    for (const std::string& warning : plan_.warnings) Say(env_, "warning", warning);
  }

  void PrintOutcome() const {
    std::vector<std::string> names;
    size_t gaps = 0;
    for (const auto* topics : {&plan_.finished, &plan_.topics}) {
      for (const RestoredTopic& topic : *topics) {
        names.push_back(topic.name);
        gaps += topic.manner.gaps;
        if (topic.lifted.empty()) continue;
        Say(env_, "note",
            absl::StrCat("to turn retention on again (this needs AlterConfigs): synod topic alter ", topic.name,
                         " --config ", absl::StrJoin(topic.lifted, " --config ", absl::PairFormatter("="))));
      }
    }
    if (names.empty()) return;
    Say(env_, Shortfall().ok() ? "done" : "step",
        absl::StrCat("Restored ", SomeNames(names),
                     gaps == 0 ? "" : ", with " + Counted(gaps, "gap") + " (see `synod loss list`)",
                     ". Restart the producers before they write."));
  }

  absl::Status Execute() {
    SYNOD_RETURN_IF_ERROR(StoreRecord());
    // All at first, so that no client creates one of them.
    SYNOD_RETURN_IF_ERROR(CreateRestoredTopics(brokers_, plan_.topics));
    SYNOD_ASSIGN_OR_RETURN(const RestoreState state, ReadRestoreState(znodes_));
    for (RestoredTopic& topic : plan_.topics) {
      if (!state.unfinished.contains(topic.name) || state.unfinished.at(topic.name).source_id != topic.RestoreId())
        return absl::FailedPreconditionError("somebody else has deleted or finished the topic " + topic.name);
      topic.id = state.topics.at(topic.name);
    }
    SYNOD_RETURN_IF_ERROR(StoreRecord());
    SYNOD_RETURN_IF_ERROR(Fill());
    if (plan_.topics.empty()) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(ListOpenTransactions());
    if (o_.groups) {
      const RestoredGroups groups = Groups();
      SYNOD_RETURN_IF_ERROR(CommitRestoredGroups(brokers_, groups));
      Say(env_, "step", "Committed the offsets of " + Counted(groups.size(), "group") + ".");
    }
    std::vector<client::Operation> promotions;
    if (broker::cluster::Loss loss = LossOfRestore(); !loss.ranges.empty())
      AddAcceptedLoss(std::move(loss), &promotions);
    for (const RestoredTopic& topic : plan_.topics)
      promotions.push_back(client::Operation::Delete(broker::cluster::LinkedTopicPath(topic.id)));
    for (auto first = promotions.begin(), end = first; first != promotions.end(); first = end) {
      end += std::min<ptrdiff_t>(promotions.end() - first, broker::cluster::Store::kMaxWrites);
      SYNOD_RETURN_IF_ERROR(znodes_.Commit({first, end}, "the restored topics"));
    }
    return absl::OkStatus();
  }

  absl::Status StoreRecord() {
    return znodes_.Commit({client::Operation::Create(kRestoresPath, "", {.on_existing = client::OnExisting::kKeep}),
                           client::Operation::Put(plan_.record_path, plan_.Record().Encode())},
                          plan_.record_path);
  }

  // Also those of other commands whose topics this one has finished or replaced.
  absl::Status ForgetRecords() {
    SYNOD_ASSIGN_OR_RETURN(const RestoreState state, ReadRestoreState(znodes_));
    std::vector<client::Operation> deletions;
    for (const auto& [path, record] : state.records) {
      const auto is_in = [&record = record](const RestoredTopic& topic) { return record.topics.contains(topic.name); };
      if (path == plan_.record_path || (std::ranges::any_of(plan_.topics, is_in) && !state.HasUnfinished(record)))
        deletions.push_back(client::Operation::Delete(path, -1, /*missing_ok=*/true));
    }
    return deletions.empty() ? absl::OkStatus() : znodes_.Commit(std::move(deletions), plan_.record_path);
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

  // Takes the damaged topics out of the plan.
  absl::Status Fill() {
    const std::vector<std::string> names = Names();
    SYNOD_RETURN_IF_ERROR(brokers_.Refresh(names));
    std::vector<const topic_backup::TopicCopy*> copies;
    uint64_t bytes = 0;
    for (const RestoredTopic& topic : plan_.topics) {
      copies.push_back(&topic.copy);
      bytes += topic.copy.bytes;
    }
    Progress bar(env_.ProgressStream(), "restore, bytes", bytes);
    const auto append = [&](const std::vector<topic_backup::Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
      if (env_.interrupted()) return absl::CancelledError("interrupted");
      return AppendToRestoredTopics(brokers_, names, appends);
    };
    const auto advance = [&](uint64_t done) {
      bar.Advance(done);
      return env_.interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
    };
    topic_backup::RestoreOptions options{.request_bytes = request_bytes_};
    if (o_.salvage) {
      for (const RestoredTopic& topic : plan_.topics) options.told_gaps.push_back(topic.manner.gaps);
      options.salvage = [&](const std::vector<topic_backup::SalvageGap>& gaps) {
        bar.Wipe();
        return ReportGaps(gaps);
      };
    }
    SYNOD_ASSIGN_OR_RETURN(std::vector<absl::Status> outcomes,
                           topic_backup::RestoreAll(store_, copies, append, advance, options));
    bar.Wipe();
    for (size_t i = 0; i < names.size(); ++i) {
      // Otherwise the log has other gaps, and other aborted transactions, than this run has reported.
      if (outcomes[i].ok() && !HasMetRecordedGaps(i))
        outcomes[i] = absl::DataLossError(
            "an earlier run with --salvage has left gaps in it, and the damaged objects have changed since; delete the "
            "topic and restore it again");
      if (outcomes[i].ok()) {
        Say(env_, "step", names[i] + (met_[i].gaps > 0 ? " has the rest of its records." : " has all its records."));
        continue;
      }
      Say(env_, "error", absl::StrCat(names[i], ": ", outcomes[i].message()));
      if (!absl::IsDataLoss(outcomes[i])) {
        unreadable_.Update(outcomes[i]);
      } else if (const absl::Status gone = CheckPointOf(plan_.topics[i]); !gone.ok()) {
        Say(env_, "error", std::string(gone.message()));
      }
      damaged_.push_back(names[i]);
    }
    std::erase_if(plan_.topics,
                  [this](const RestoredTopic& topic) { return std::ranges::count(damaged_, topic.name) > 0; });
    return absl::OkStatus();
  }

  // Pruning deletes a point before its chunks, so this tells it from damage.
  absl::Status CheckPointOf(const RestoredTopic& topic) {
    absl::Status status = store_->Get(topic.point.ToString(), /*tail=*/1).status();
    if (!absl::IsNotFound(status)) return status;
    point_is_gone_ = true;
    return PointIsGone(o_, topic.name, topic.point.time_ms);
  }

  bool HasMetRecordedGaps(size_t topic) {
    const RestoreManner& recorded = plan_.topics[topic].manner;
    return met_[topic].gaps == recorded.gaps && met_[topic].crc == recorded.gaps_crc;
  }

  // A topic's gaps come in the same order in each run. Those beyond the recorded ones enter the plan.
  void MeetGap(const topic_backup::SalvageGap& gap) {
    RestoredTopic& topic = plan_.topics[gap.topic];
    const bool is_new = HasMetRecordedGaps(gap.topic);
    MetGaps& met = met_[gap.topic];
    met = {met.gaps + 1, Crc32c(absl::StrCat(met.crc, " ", gap.partition, " ", gap.from, " ", gap.to))};
    if (is_new) {
      topic.manner.gaps = met.gaps;
      topic.manner.gaps_crc = met.crc;
    }
    Say(env_, "warning",
        absl::StrCat(TopicPartition{topic.name, gap.partition}.ToString(), " lacks the offsets ", gap.from, " to ",
                     gap.to - 1, ": ", gap.cause));
    const auto policy = topic.settings.find("cleanup.policy");
    if (met.gaps == 1 && policy != topic.settings.end() && absl::StrContains(policy->second, "compact"))
      Say(env_, "warning", topic.name + " is compacted, so its gaps can bring back deleted keys and old values");
  }

  absl::Status ReportGaps(const std::vector<topic_backup::SalvageGap>& gaps) {
    std::set<topic_backup::PointName> points;
    for (const topic_backup::SalvageGap& gap : gaps) {
      if (points.insert(plan_.topics[gap.topic].point).second)
        SYNOD_RETURN_IF_ERROR(CheckPointOf(plan_.topics[gap.topic]));
    }
    broker::cluster::Loss loss{.kind = broker::cluster::kRestoreLoss};
    size_t aborted = 0;
    GapPlaces in_loss;
    for (const topic_backup::SalvageGap& gap : gaps) {
      const TopicPartition partition{plan_.topics[gap.topic].name, gap.partition};
      if (printed_.emplace(gap.topic, gap.partition, gap.from).second) MeetGap(gap);
      for (const int64_t from : gap.aborted_from) {
        Say(env_, "warning",
            absl::StrCat(partition.ToString(), ": the transaction from offset ", from,
                         " is aborted, because a part of it may have been in the gap at offset ", gap.from));
      }
      if (in_loss.emplace(gap.topic, gap.partition, gap.from).second) loss.Add({partition, gap.from, gap.to});
      aborted += gap.aborted_from.size();
    }
    SYNOD_RETURN_IF_ERROR(StoreRecord());
    loss.reason =
        absl::StrCat("`synod topic restore --salvage` left out these records",
                     aborted == 0 ? "" : ", and aborted " + Counted(aborted, "transaction"), ": ", gaps.front().cause);
    std::vector<client::Operation> operations;
    AddAcceptedLoss(std::move(loss), &operations);
    return znodes_.Commit(std::move(operations), "the list of losses");
  }

  absl::Status ListOpenTransactions() {
    SYNOD_ASSIGN_OR_RETURN(const auto producers, brokers_.Retry([&] {
      return RetryIfUnavailable(ProducersOf(brokers_, PartitionsOfTopics(brokers_, Names())));
    }));
    for (const PartitionProducer& producer : producers) {
      if (producer.open_from < 0) continue;
      Say(env_, "warning",
          absl::StrCat(producer.partition.ToString(), ": the transaction of producer ", producer.id, " from offset ",
                       producer.open_from, " was open, and will be aborted"));
    }
    return absl::OkStatus();
  }

  Environment& env_;
  const TopicRestoreOptions& o_;
  stores::ObjectStore* const store_;
  BrokerConnections& brokers_;
  ClusterZnodes znodes_;
  RestorePlan plan_;
  size_t request_bytes_ = 0;
  std::vector<std::string> damaged_;
  absl::Status unreadable_;        // the first failure of a topic that is no damage
  std::map<size_t, MetGaps> met_;  // in this run, by topic
  GapPlaces printed_;
  bool point_is_gone_ = false;
};

int RunTopicRestore(Environment& env, const TopicRestoreOptions& o, stores::ObjectStore* store) {
  if (!o.as.empty() && o.topics.size() != 1) return env.UsageError("--as needs exactly one TOPIC");
  if (o.as.starts_with("__")) return env.UsageError("--as " + o.as + ": names that begin with __ are reserved");
  if (!o.chosen_groups.empty() && !o.groups && !o.groups_only)
    return env.UsageError("--group needs --groups or --groups-only");
  const EnsembleAccess ensemble = o.groups_only ? EnsembleAccess() : ConnectToEnsemble(env, EnsembleUse::kChange);
  if (ensemble.code != kExitOk) return ensemble.code;
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  const absl::Status status = o.groups_only ? RestoreGroupOffsets(env, o, store, *access.brokers)
                                            : TopicRestore(&env, o, store, access.brokers.get(), ensemble.client).Run();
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
  CLI::Option* groups_only =
      verb->add_flag("--groups-only", o->groups_only, "Commit only the groups' offsets, in topics that exist");
  verb->add_option("--group", o->chosen_groups, "Commit the offsets of this group only; repeatable")
      ->type_name("NAME")
      ->allow_extra_args(false);
  for (CLI::Option* for_topics :
       {verb->add_option("--replication-factor", o->replication_factor, "Default: as in the backup")
            ->check(CLI::Range(1, INT16_MAX).description("")),
        verb->add_flag("--keep-retention", o->keep_retention,
                       "Leave retention on, so that old records can expire at once"),
        verb->add_flag("--skip-existing", o->skip_existing, "Leave out the topics that exist, instead of refusing"),
        verb->add_flag("--salvage", o->salvage, "Go on without the records of damaged objects, and report the gaps")})
    for_topics->excludes(groups_only);
  verb->add_flag("--execute", o->execute, "Do it; otherwise only the plan is printed");
  verb->footer(
      "Examples:\n"
      "  synod topic restore /backups/topics orders --as orders-old --to-time 2026-03-01T14:30:00Z\n"
      "  synod topic restore s3://backups/prod --store-config store.properties --groups --execute\n"
      "  synod topic restore /backups/topics --groups-only --group billing --to-time=-2h");
  verb->callback([o, &env, &run] {
    run = [o, &env] {
      return o->Run(env, [&](stores::ObjectStore* store, Interrupts&) { return RunTopicRestore(env, *o, store); });
    };
  });
}

}  // namespace synod::cli
