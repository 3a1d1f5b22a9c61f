#include "broker/tools/cli/backup/restore_offsets.h"

#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "broker/tools/cli/backup/restore_checks.h"
#include "broker/tools/cli/backup/restore_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

// Leaves out the topics that have no offsets or do not exist. One that an ACL hides stays, for the check of the rights.
absl::Status KeepTopicsWithOffsets(const TopicRestoreOptions& options, BrokerConnections& brokers, RestorePlan* plan) {
  std::erase_if(plan->topics, [](const RestoredTopic& topic) { return topic.copy.groups.empty(); });
  std::vector<std::string> names, missing, replaced;
  names.reserve(plan->topics.size());
  for (const RestoredTopic& topic : plan->topics) names.push_back(topic.name);
  SYNOD_RETURN_IF_ERROR(brokers.Refresh(names));
  std::erase_if(plan->topics, [&](const RestoredTopic& topic) {
    const auto found = brokers.metadata().topics.find(topic.name);
    if (found == brokers.metadata().topics.end() ||
        found->second.error_code == Code(broker::ErrorCode::kUnknownTopicOrPartition)) {
      missing.push_back(topic.name);
      return true;
    }
    if (found->second.error_code == 0 && IdOfTopic(found->second) != topic.copy.id) replaced.push_back(topic.name);
    return false;
  });
  if (!missing.empty())
    (options.topics.empty() ? plan->warnings : plan->problems)
        .push_back("these topics do not exist, and get no offsets: " + SomeNames(missing));
  if (!replaced.empty())
    plan->warnings.push_back("these topics have another topic id than in the backup: " + SomeNames(replaced) +
                             "; the offsets fit only if they were restored, undeleted or copied by a link");
  return absl::OkStatus();
}

// No offset stays beyond the end of its partition, where the group would skip the next records.
absl::Status FitOffsetsToLogs(BrokerConnections& brokers, RestoredGroups* groups, RestorePlan* plan) {
  std::vector<TopicPartition> partitions;
  for (auto& [group, offsets] : *groups) {
    std::erase_if(offsets, [&, &group = group](const auto& entry) {
      const bool exists = brokers.metadata().Find(entry.first) != nullptr;
      if (exists) partitions.push_back(entry.first);
      if (!exists) plan->warnings.push_back(absl::StrCat("group ", group, ": there is no ", entry.first.ToString()));
      return !exists;
    });
  }
  std::erase_if(*groups, [](const auto& entry) { return entry.second.empty(); });
  SYNOD_ASSIGN_OR_RETURN(const auto logs, LogsOf(brokers, partitions));
  for (auto& [group, offsets] : *groups) {
    for (auto& [name, committed] : offsets) {
      if (!logs.contains(name)) return absl::UnavailableError(name.ToString() + " has no leader; see `synod health`");
      const LogRange& log = logs.at(name);
      const std::string subject = absl::StrCat("group ", group, ": offset ", committed.offset, " of ", name.ToString());
      if (committed.offset < log.first)
        plan->warnings.push_back(absl::StrCat(subject, " is before the first record, ", log.first));
      if (committed.offset <= log.end) continue;
      plan->warnings.push_back(absl::StrCat(subject, " is beyond the end, and becomes ", log.end));
      committed.offset = log.end;
    }
  }
  return absl::OkStatus();
}

absl::Status PrintOffsetChanges(Environment& env, BrokerConnections& brokers, const RestoredGroups& groups) {
  SYNOD_ASSIGN_OR_RETURN(auto current, CurrentOffsetsOf(brokers, groups));
  std::vector<std::vector<std::string>> rows = {{"GROUP", "TOPIC", "PARTITION", "NOW", "RESTORED"}};
  for (const auto& [group, offsets] : groups) {
    for (const auto& [name, committed] : offsets) {
      const int64_t now = current[group].try_emplace(name, -1).first->second;
      if (!env.settings.json) {
        rows.push_back({group, name.topic, absl::StrCat(name.partition), now < 0 ? "-" : absl::StrCat(now),
                        absl::StrCat(committed.offset)});
        continue;
      }
      env.io.out << JsonText({{"kind", "offset"},
                              {"group", group},
                              {"topic", name.topic},
                              {"partition", name.partition},
                              {"current_offset", NullIfNegative(now)},
                              {"offset", committed.offset}})
                 << "\n";
    }
  }
  if (rows.size() > 1) env.io.out << AlignedTable(rows);
  return absl::OkStatus();
}

}  // namespace

absl::Status RestoreGroupOffsets(Environment& env, const TopicRestoreOptions& options, stores::ObjectStore* store,
                                 BrokerConnections& brokers) {
  SYNOD_ASSIGN_OR_RETURN(RestorePlan plan, PlanCopies(env, options, store));
  SYNOD_RETURN_IF_ERROR(KeepTopicsWithOffsets(options, brokers, &plan));
  RestoredGroups groups;
  std::map<int64_t, std::vector<std::string>> by_point;
  for (const RestoredTopic& topic : plan.topics) {
    AddGroupsOf(topic, &groups);
    by_point[topic.point.time_ms].push_back(topic.name);
  }
  for (const auto& [point_ms, names] : by_point)
    Say(env, "plan", absl::StrCat("Restore the groups' offsets in ", SomeNames(names), " to ", PointTime(point_ms)));
  SYNOD_RETURN_IF_ERROR(CheckGroupRestore(brokers, groups, &plan));
  if (plan.problems.empty()) {
    SYNOD_RETURN_IF_ERROR(FitOffsetsToLogs(brokers, &groups, &plan));
    SYNOD_RETURN_IF_ERROR(PrintOffsetChanges(env, brokers, groups));
  }
  for (const std::string& warning : plan.warnings) Say(env, "warning", warning);
  SYNOD_RETURN_IF_ERROR(plan.Refusal());
  if (groups.empty())
    return absl::NotFoundError("there is no offset to restore; see `synod topic backup --list --groups`");
  if (options.execute) SYNOD_RETURN_IF_ERROR(CommitRestoredGroups(brokers, groups));
  Say(env, options.execute ? "done" : "plan",
      options.execute ? "Committed the offsets of " + Counted(groups.size(), "group") + "."
                      : "Nothing was changed; add --execute to do this.");
  return absl::OkStatus();
}

}  // namespace synod::cli
