// link rewind: finds where diverged partitions part from the source, and permits their leaders to truncate there (C3).
#include <algorithm>
#include <optional>
#include <utility>

#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

struct LogCut {
  int64_t offset = 0;
  cluster::LogPosition end;  // of the local log
};

// nullopt: nothing shows that the logs have a common beginning.
absl::StatusOr<std::optional<LogCut>> FindCut(LinkCommand& command, const TopicPartition& name) {
  constexpr int kRoundsMax = 1000;
  SYNOD_ASSIGN_OR_RETURN(const cluster::LogPosition end,
                         EndOfLeaderEpoch(*command.local, name, broker::LeaderEpoch(INT32_MAX)));
  // As a follower does: each side names the end of the latest epoch that the other may have too.
  cluster::LogPosition here = end, there;
  int64_t cut = end.offset;
  for (int round = 0; round < kRoundsMax && here.epoch != there.epoch && cut > 0; ++round) {
    SYNOD_ASSIGN_OR_RETURN(there, EndOfLeaderEpoch(*command.source, name, here.epoch));
    SYNOD_ASSIGN_OR_RETURN(here, EndOfLeaderEpoch(*command.local, name, there.epoch));
    cut = std::min({cut, there.offset, here.offset});
  }
  SYNOD_ASSIGN_OR_RETURN(const auto theirs, BatchAt(*command.source, name, cut - 1));
  SYNOD_ASSIGN_OR_RETURN(const auto ours, BatchAt(*command.local, name, cut - 1));
  const bool proven =
      cut == 0 || (theirs && ours && cluster::IsSameBatch(*theirs, *ours) && ours->next_offset() == cut);
  return proven ? std::optional(LogCut{cut, end}) : std::nullopt;
}

// Otherwise the groups would skip the source's records at those offsets.
absl::Status LowerGroupOffsets(LinkCommand& command, const std::vector<std::string>& topics,
                               const std::map<TopicPartition, LogCut>& cuts) {
  SYNOD_ASSIGN_OR_RETURN(const auto groups,
                         GroupsReading(*command.local, cluster::LinkSelection({.groups = "(?s).*"}), topics));
  std::map<std::string, Offsets> lowered;
  for (const auto& [name, group] : groups) {
    for (const auto& [partition, offset] : group.offsets) {
      if (!cuts.contains(partition) || offset <= cuts.at(partition).offset) continue;
      if (group.active)
        return absl::FailedPreconditionError("group " + name +
                                             " has read records that are to be cut; stop its members first");
      lowered[name][partition] = cuts.at(partition).offset;
    }
  }
  for (const auto& [name, offsets] : lowered) {
    command.Say("plan", absl::StrCat("Group ", name, " goes back to the cut in ", offsets.size(), " partitions."));
    if (command.options.execute) SYNOD_RETURN_IF_ERROR(CommitOffsets(*command.local, name, offsets));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RewindLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(const StoredLink link, command.ReadLink());
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> selected, link.Select(command.options.topics));
  std::map<TopicPartition, LogCut> cuts;
  std::vector<std::string> topics, unrelated;
  for (const TopicPartition& name : PartitionsOfTopics(*command.local, selected)) {
    const StoredLink::Topic& topic = link.topics.at(name.topic);
    const kafka::Metadata& source = command.source->metadata();
    if (source.Find(name) == nullptr || topic.IsReplacedBy(IdOfTopic(source.topics.at(name.topic)))) continue;
    const auto diverged = [&name](const cluster::LinkFault& fault) {
      return fault.reason == cluster::kLinkDiverged && fault.topic == name.topic && fault.partition == name.partition;
    };
    if (!topic.partition(name.partition).unconfirmed && std::ranges::none_of(link.report.faults, diverged)) continue;
    SYNOD_ASSIGN_OR_RETURN(const std::optional<LogCut> cut, FindCut(command, name));
    if (!cut.has_value()) unrelated.push_back(name.ToString());
    if (!cut.has_value() || cut->offset == cut->end.offset) continue;
    cuts[name] = *cut;
    if (topics.empty() || topics.back() != name.topic) topics.push_back(name.topic);
    command.Say("plan", absl::StrCat(name.ToString(), ": only this cluster has offsets ", cut->offset, " to ",
                                     cut->end.offset - 1, "; `synod consume ", name.topic, " --partition ",
                                     name.partition, " --from ", cut->offset, " --until-end` prints them"));
  }
  if (!cuts.empty()) SYNOD_RETURN_IF_ERROR(LowerGroupOffsets(command, topics, cuts));
  const auto permit = [&](StoredLink::Topic* topic, auto*) -> absl::Status {
    if (topic->promoted) return absl::FailedPreconditionError("topic " + topic->name + " was promoted meanwhile");
    for (const auto& [index, partition] : command.local->metadata().topics.at(topic->name).partitions) {
      topic->epoch_floor = std::max(topic->epoch_floor, broker::LeaderEpoch(partition.leader_epoch));
      if (const auto cut = cuts.find({topic->name, index}); cut != cuts.end())
        topic->partitions[index] = {.current_ms = topic->partition(index).current_ms,
                                    .rewind_epoch = cut->second.end.epoch,
                                    .rewind_offset = cut->second.offset};
    }
    if (topic->epoch_floor > cluster::kSourceEpochMax)
      return absl::FailedPreconditionError("topic " + topic->name +
                                           " has used up its leader epochs; use `synod link failover` for it");
    topic->epoch_floor = topic->epoch_floor + cluster::kLinkEpochGap;
    return absl::OkStatus();
  };
  if (cuts.empty()) {
    if (unrelated.empty()) command.Say("done", "No partition has records that the source lacks.");
  } else if (command.options.execute) {
    SYNOD_RETURN_IF_ERROR(command.store.Change(link.name, topics, permit));
    command.Say("done",
                "The brokers now move these records to quarantine (`synod topic quarantine`), and follow the source.");
  } else {
    command.Say("plan", "Nothing was changed; add --execute to cut these records.");
  }
  if (unrelated.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("no batch in common with the source was found in " + SomeNames(unrelated) +
                                       "; save what you need, and delete the topic here to have it copied again");
}

}  // namespace synod::cli
