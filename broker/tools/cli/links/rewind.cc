// link rewind: lists the records that the source lacks, and permits the leaders to cut them or to copy again (C3).
#include <algorithm>
#include <optional>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/tools/cli/backup/restore_groups.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/links/rewind_survey.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;
using RewindAction = cluster::RewindPlan::Action;

bool IsGoneAtSource(const LinkCommand& command, const StoredLink::Topic& topic) {
  const auto& there = command.source->metadata().topics;
  return !there.contains(topic.name) || topic.IsReplacedBy(IdOfTopic(there.at(topic.name)));
}

// Says why the others are left out.
std::vector<std::string> TopicsToRewind(LinkCommand& command, const StoredLink& link,
                                        const std::vector<std::string>& selected) {
  std::vector<std::string> topics, excluded, gone;
  for (const std::string& name : selected) {
    const StoredLink::Topic& topic = link.topics.at(name);
    (topic.excluded ? excluded : IsGoneAtSource(command, topic) ? gone : topics).push_back(name);
  }
  if (!excluded.empty()) command.Say("note", "these topics are excluded, and stay as they are: " + SomeNames(excluded));
  if (!gone.empty())
    command.Say("note", "the source has deleted these topics, which stay as they are: " + SomeNames(gone));
  return topics;
}

void SayWhatOnlyThisClusterHas(LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics) {
  const auto &here = command.local->metadata().topics, &there = command.source->metadata().topics;
  for (const std::string& name : topics) {
    if (!here.contains(name) || here.at(name).partitions.size() <= there.at(name).partitions.size()) continue;
    command.Say("warning", absl::StrCat("topic ", name,
                                        " has more partitions here, which report a fault until you run "
                                        "`synod topic alter ",
                                        name, " --partitions ", here.at(name).partitions.size(), "` at the source"));
  }
  const cluster::LinkSelection selection(link.link);
  std::vector<std::string> own;
  for (const auto& [name, topic] : here) {
    if (selection.HasTopic(name) && !link.topics.contains(name) && !there.contains(name)) own.push_back(name);
  }
  if (!own.empty() && command.options.topics.empty())
    command.Say("note",
                "only this cluster has these topics, which keep their records and stay writable: " + SomeNames(own));
}

// Empty: it keeps the records below the cut, as far as its leader can tell.
std::string WhyCopiedAgain(const SurveyedPartition& partition) {
  const cluster::RewindPlan& plan = partition.plan;
  if (plan.action != RewindAction::kCopyAgain) {
    int64_t stable = plan.cut;
    for (const auto& [producer, first] : partition.undone) stable = std::min(stable, first);
    const bool reaches = plan.cut > partition.logs.start && partition.compacted_offset > stable;
    return plan.action == RewindAction::kCut && reaches ? "compaction has used records that the source lacks" : "";
  }
  if (partition.logs.source_start < 0) return "the source has no such partition";
  if (plan.cut < 0) return "it has no batch in common with the source";
  if (partition.logs.epochs_may_repeat && plan.cut < plan.end.offset)
    return "the source has gone back to a leader epoch of the records that it lacks";
  return "it is stale: the source may have removed tombstones that it lacks";
}

void SayPlanOf(LinkCommand& command, const TopicPartition& name, const SurveyedPartition& partition) {
  const cluster::RewindPlan& plan = partition.plan;
  const auto say = [&](const auto&... words) { command.Say("plan", absl::StrCat(name.ToString(), ": ", words...)); };
  const auto printing = [&name](int64_t from) {
    return absl::StrCat("; `synod --json consume ", name.topic, " --partition ", name.partition, " --from ", from,
                        " --until-end` prints them");
  };
  if (plan.lost_from < plan.end.offset)
    say("only this cluster has offsets ", plan.lost_from, " to ", plan.end.offset - 1, printing(plan.lost_from));
  if (plan.cut < 0 && partition.logs.start < plan.lost_from)
    say("it cannot be known whether the source has had offsets ", partition.logs.start, " to ", plan.lost_from - 1,
        printing(partition.logs.start));
  for (const auto& [producer, first] : partition.undone)
    say("only this cluster has committed the records of producer ", producer, " in offsets ", first, " to ",
        plan.cut - 1, ", which will be aborted and not quarantined", printing(first));
  if (!partition.undone_is_exact)
    say("it cannot be known which transactions that were open at offset ", plan.cut,
        " only this cluster has committed");
  if (const std::string why = WhyCopiedAgain(partition); !why.empty()) {
    say("it is set aside whole and copied again, because ", why);
  } else if (plan.action == RewindAction::kCut && partition.logs.tombstone_ms >= 0) {
    say("a replica whose compaction has used these records is set aside whole and copied again");
  }
}

// Where a group here must resume so that it skips none of the source's records.
int64_t SafeOffset(const SurveyedPartition& partition, std::optional<int64_t> at_source) {
  return partition.plan.cut >= 0 ? partition.plan.cut : at_source.value_or(partition.logs.source_start);
}

absl::StatusOr<RestoredGroups> GroupsToSetBack(LinkCommand& command, const StoredLink& link,
                                               const std::vector<std::string>& topics, const RewindSurvey& survey) {
  SYNOD_ASSIGN_OR_RETURN(const ReadingGroups ours,
                         GroupsReading(*command.local, cluster::LinkSelection({.groups = "(?s).*"}), topics));
  SYNOD_ASSIGN_OR_RETURN(ReadingGroups theirs,
                         GroupsReading(*command.source, cluster::LinkSelection(link.link), topics));
  RestoredGroups lowered;
  for (const auto& [name, group] : ours) {
    const Offsets& source = theirs[name].offsets;
    for (const auto& [partition, offset] : group.offsets) {
      const auto at_source = source.contains(partition) ? std::optional(source.at(partition)) : std::nullopt;
      const bool changes = survey.contains(partition) && survey.at(partition).plan.action != RewindAction::kKeep;
      int64_t wanted = changes ? std::min(offset, SafeOffset(survey.at(partition), at_source)) : offset;
      if (wanted < offset && group.active)
        return absl::FailedPreconditionError("group " + name +
                                             " has read records that are to be cut; stop its members first");
      // What it made of the records that it read after the source's offset may be among those that are cut.
      if (!group.active && link.topics.at(partition.topic).since_ms == 0)
        wanted = std::min(wanted, at_source.value_or(wanted));
      if (wanted < offset) lowered[name][partition].offset = wanted;
    }
  }
  return lowered;
}

// The leaders may be changing, as they do for the permits of an earlier run that was interrupted.
absl::StatusOr<RewindSurvey> SurveyWhenLeadersServe(LinkCommand& command, const StoredLink& link,
                                                    const std::vector<std::string>& topics) {
  const auto overdue = [&command](const std::string& why) {
    return absl::UnavailableError(absl::StrCat("cannot compare the logs within --wait ",
                                               absl::FormatDuration(command.options.wait), " (", why,
                                               "). Nothing was changed; see `synod health` at both sites"));
  };
  RewindSurvey survey;
  bool again = false;
  const auto obstacle = [&](const Interrupts&) -> absl::StatusOr<std::string> {
    if (std::exchange(again, true)) {
      SYNOD_RETURN_IF_ERROR(command.local->Refresh());
      SYNOD_RETURN_IF_ERROR(command.source->Refresh());
      for (const std::string& name : topics) {
        if (IsGoneAtSource(command, link.topics.at(name)))
          return absl::FailedPreconditionError("the source has just deleted topic " + name + "; run the command again");
      }
    }
    SYNOD_ASSIGN_OR_RETURN(survey, SurveyForRewind(command, link, PartitionsOfTopics(*command.local, topics)));
    return "";
  };
  SYNOD_RETURN_IF_ERROR(WaitUntilClear(command.env, {command.options.wait, overdue}, obstacle));
  return survey;
}

// A leader applies its permit before it serves in an epoch from the topic's floor on. Until then a failover would
// withdraw the permit, and leave some partitions rewound and others not.
absl::Status AwaitRewoundLeaders(LinkCommand& command, const std::vector<std::string>& topics) {
  const auto overdue = [&command](const std::string& why) {
    return absl::FailedPreconditionError(
        absl::StrCat("the rewind is not finished after --wait ", absl::FormatDuration(command.options.wait), " (", why,
                     "). The brokers go on with it; see `synod health`, and run the command again to wait for them"));
  };
  const auto obstacle = [&](const Interrupts&) -> absl::StatusOr<std::string> {
    SYNOD_ASSIGN_OR_RETURN(const StoredLink link, command.ReadLink());
    SYNOD_RETURN_IF_ERROR(link.Select(topics).status());
    SYNOD_RETURN_IF_ERROR(command.local->Refresh());
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(*command.local, topics);
    for (const TopicPartition& name : partitions) {
      const StoredLink::Topic& topic = link.topics.at(name.topic);
      if (topic.promoted)
        return absl::FailedPreconditionError("topic " + name.topic +
                                             " was promoted meanwhile, and may still have records that were to be cut");
      if (command.local->metadata().Find(name)->leader_epoch < topic.epoch_floor.value())
        return name.ToString() + " waits for a new leader epoch";
    }
    SYNOD_RETURN_IF_ERROR(CheckLeadersServe(*command.local, partitions));
    return "";
  };
  return WaitUntilClear(command.env, {command.options.wait, overdue}, obstacle);
}

absl::Status RewindPartitions(LinkCommand& command, const RewindSurvey& survey) {
  std::map<std::string, std::map<int32_t, cluster::RewindPlan>> plans;
  std::vector<std::string> topics;
  for (const auto& [name, partition] : survey) {
    if (!plans.contains(name.topic)) topics.push_back(name.topic);
    plans[name.topic][name.partition] = partition.plan;
  }
  const auto permit = [&](StoredLink::Topic* topic, auto*) {
    int32_t highest = 0;
    for (const auto& [index, partition] : command.local->metadata().topics.at(topic->name).partitions)
      highest = std::max(highest, partition.leader_epoch);
    return cluster::PermitRewind(plans.at(topic->name), broker::LeaderEpoch(highest), topic);
  };
  SYNOD_RETURN_IF_ERROR(command.store.Change(command.options.name, topics, permit));
  return AwaitRewoundLeaders(command, topics);
}

}  // namespace

absl::Status RewindLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(const StoredLink link, command.ReadLink());
  if (link.link.paused && command.options.execute)
    return absl::FailedPreconditionError("link " + link.name + " is paused; run `synod link resume` first");
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> selected, link.Select(command.options.topics));
  std::vector<std::string> included = selected;
  std::erase_if(included, [&link](const std::string& name) { return link.topics.at(name).excluded; });
  SYNOD_RETURN_IF_ERROR(command.CheckTopicsAreVisible(included));
  SYNOD_ASSIGN_OR_RETURN(const bool can_copy_again, command.store.HasFeature(cluster::kLinkChangesFeature));
  const std::vector<std::string> topics = TopicsToRewind(command, link, selected);
  SYNOD_ASSIGN_OR_RETURN(RewindSurvey survey, SurveyWhenLeadersServe(command, link, topics));
  std::vector<std::string> unsupported, changed;
  for (auto entry = survey.begin(); entry != survey.end();) {
    const auto& [name, partition] = *entry;
    SayPlanOf(command, name, partition);
    const bool keeps = partition.plan.action == RewindAction::kKeep;
    const bool is_plain_cut = partition.plan.action == RewindAction::kCut && partition.logs.tombstone_ms < 0;
    const bool waits = !can_copy_again && !keeps && !is_plain_cut;
    if (waits) unsupported.push_back(name.ToString());
    if (!keeps && !waits) changed.push_back(name.topic);
    entry = waits || (keeps && partition.logs.source_start < 0) ? survey.erase(entry) : std::next(entry);
  }
  const bool changes = !changed.empty();
  // Before the groups are read, because a commit would move them.
  SYNOD_RETURN_IF_ERROR(AbortTransactionsIn(command, changed, command.options.execute));
  SYNOD_ASSIGN_OR_RETURN(const RestoredGroups groups, GroupsToSetBack(command, link, topics, survey));
  for (const auto& [name, offsets] : groups)
    command.Say("plan", absl::StrCat("Group ", name, " goes back in ", Counted(offsets.size(), "partition"), "."));
  SayWhatOnlyThisClusterHas(command, link, topics);
  if (!changes && unsupported.empty()) command.Say("done", "No partition has records that the source lacks.");
  if (command.options.execute) {
    // The groups first: a second run no longer finds the cuts.
    if (!groups.empty()) SYNOD_RETURN_IF_ERROR(CommitRestoredGroups(*command.local, groups));
    if (!survey.empty()) SYNOD_RETURN_IF_ERROR(RewindPartitions(command, survey));
    if (changes)
      command.Say(
          "done",
          "The leaders have moved the removed records to quarantine (`synod topic quarantine`), and begin to copy. "
          "The topics are incomplete until `synod link describe` shows no lag.");
  } else if (!survey.empty() || !groups.empty()) {
    command.Say("plan", "Nothing was changed; add --execute to follow the source.");
  }
  if (unsupported.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("rewinding " + SomeNames(unsupported) +
                                       " needs the feature link.changes; upgrade all brokers, and run this again");
}

}  // namespace synod::cli
