// link failover: makes linked topics writable without the source, and says what that loses (C5, C6).
#include <algorithm>
#include <set>

#include "absl/strings/str_split.h"
#include "broker/cluster/features.h"
#include "broker/cluster/links/link_groups.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/acl_check.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/links/writable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

// With the two znodes of the offset here, and the partition's first offset. Empty: it skips nothing.
std::string WhyGroupSkips(const cluster::SeenOffset& seen, const client::ReadResult& offset,
                          const client::ReadResult& details, int64_t start) {
  const int64_t here = cluster::DecodeNumber(offset.data.value_or("")).value_or(-1);
  if (here < 0)
    return seen.source < 0 ? "" : absl::StrCat("has no offset here and had ", seen.source, " at the source");
  if (seen.source < 0) return absl::StrCat("is at ", here, " here and its offset was deleted at the source");
  // The link may have copied a later offset than the one that it has recorded.
  const bool progressed = seen.here <= seen.source && offset.stat.has_value() && details.stat.has_value() &&
                          offset.stat->mzxid == details.stat->mzxid &&
                          cluster::MarkOfOffset(details.data.value_or("")) == cluster::kCopiedOffsetMark;
  if (here > seen.source && !progressed)
    return absl::StrCat("is at ", here, " here and was at ", seen.source, " at the source");
  return here < start ? absl::StrCat("is at ", here, " but this cluster's log starts at ", start) : "";
}

// Compares the offsets that the brokers last saw at the source with those that are here now.
absl::Status WarnOfSkippingGroups(LinkCommand& command, const StoredLink& link,
                                  const std::vector<std::string>& topics) {
  SYNOD_ASSIGN_OR_RETURN(const auto nodes, command.store.Children(cluster::SeenGroupsPath(link.name)));
  std::vector<std::string> slots, paths, refused;
  for (const client::ListEntry& node : nodes) slots.push_back(node.data.value_or(""));
  cluster::SeenGroups seen = cluster::SumSeenGroups(link.link.source_cluster, slots);
  std::set<TopicPartition> read;
  for (auto& [name, group] : seen.groups) {
    if (group.refused) refused.push_back(name);
    std::erase_if(group.offsets,
                  [&](const auto& entry) { return !std::ranges::binary_search(topics, entry.first.topic); });
    for (const auto& [partition, offset] : group.offsets) {
      paths.push_back(absl::StrCat(cluster::GroupOffsetsPath(name, partition.topic), "/", partition.partition));
      paths.push_back(paths.back() + ".metadata");
      read.insert(partition);
    }
  }
  SYNOD_ASSIGN_OR_RETURN(const auto stored, command.store.GetAll(paths));
  Offsets starts = OffsetsThatLeadersTell(*command.local, {read.begin(), read.end()}, kafka::kEarliest).offsets;
  std::vector<std::string> leaderless, doubts;
  for (const TopicPartition& partition : read) {
    if (starts.try_emplace(partition, -1).second) leaderless.push_back(partition.ToString());
  }
  size_t next = 0, skipping = 0;
  for (const auto& [name, group] : seen.groups) {
    std::vector<std::string> reasons;
    for (const auto& [partition, offset] : group.offsets) {
      const std::string why = WhyGroupSkips(offset, stored[next], stored[next + 1], starts.at(partition));
      next += 2;
      if (!why.empty()) reasons.push_back(partition.ToString() + " " + why);
    }
    if (reasons.empty()) continue;
    ++skipping;
    command.Say("warning", absl::StrCat("group ", name, " may skip records: ", SomeNames(reasons)));
  }
  if (seen.read_ms == 0)
    doubts.emplace_back("the brokers have never read all groups of the source, or run release 0.4");
  SYNOD_ASSIGN_OR_RETURN(const bool upgraded, command.store.HasFeature(cluster::kLinkChangesFeature));
  if (!upgraded)
    doubts.emplace_back("the feature link.changes is not in force, and a broker of 0.4 records no offsets");
  if (!refused.empty()) doubts.push_back("the source did not give the offsets of " + SomeNames(refused));
  if (seen.omitted > 0)
    doubts.push_back("there was no room to record the offsets of " +
                     Counted(static_cast<size_t>(seen.omitted), "group"));
  if (!leaderless.empty()) doubts.push_back("no leader here told the first offset of " + SomeNames(leaderless));
  for (const std::string& doubt : doubts)
    command.Say("warning", "cannot tell which groups would skip records: " + doubt);
  if (seen.read_ms > 0)
    command.Say("plan", absl::StrCat("The source's group offsets were last read at ", WallTime(seen.read_ms), ".",
                                     skipping == 0 && doubts.empty() ? " By those, no group would skip records." : ""));
  if (skipping > 0 || !doubts.empty())
    command.Say("plan", "Before you start the consumers, correct their offsets with `synod group reset-offsets`.");
  return absl::OkStatus();
}

// The source's topics that were selected and have no copy, as the controller last saw them.
absl::StatusOr<std::vector<std::string>> UncopiedTopics(LinkCommand& command, const StoredLink& link) {
  SYNOD_ASSIGN_OR_RETURN(const auto node, command.store.Get(cluster::SeenGroupsPath(link.name)));
  std::vector<std::string> names = absl::StrSplit(node ? node->data.value_or("") : "", '\n', absl::SkipEmpty());
  std::erase_if(
      names, [&link](const std::string& name) { return link.topics.contains(name) && !link.topics.at(name).promoted; });
  return names;
}

// A new link has no reports yet, and neither has a partition whose leader is changing, as after a rewind.
void WarnOfUnreportedLag(LinkCommand& command, const StoredLink& link) {
  std::vector<std::string> copied = link.Following();
  std::erase_if(copied, [&link](const std::string& name) { return link.topics.at(name).excluded; });
  const int64_t missing = std::ssize(PartitionsOfTopics(*command.local, copied)) - link.report.partitions;
  if (missing > 0)
    command.Say("warning",
                absl::StrCat("no broker has reported the lag of ", Counted(static_cast<size_t>(missing), "partition"),
                             ", which may lack any number of records"));
}

}  // namespace

absl::Status FailOverLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(StoredLink link, command.ReadLink());
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> topics, link.Select(command.options.topics));
  SYNOD_RETURN_IF_ERROR(command.CheckTopicsAreVisible(topics));
  const std::vector<TopicPartition> partitions = PartitionsOfTopics(*command.local, topics);
  command.Say("plan", absl::StrCat("Topics: ", SomeNames(topics), " (", Counted(partitions.size(), "partition"), ")"));
  for (const std::string& name : topics) {
    const auto stale = [](const auto& entry) { return entry.second.stale; };
    if (!command.options.force && std::ranges::any_of(link.topics.at(name).partitions, stale))
      return absl::FailedPreconditionError(
          "topic " + name + " is stale, so it may hold keys that the source has deleted; add --force to accept that");
    if (std::ranges::any_of(link.topics.at(name).partitions,
                            [](const auto& entry) { return entry.second.unconfirmed; }))
      command.Say("warning",
                  name + " has diverged or was not compared with the source yet, so it may lack records at any offset");
    if (link.topics.at(name).excluded)
      command.Say("warning", name + " lacks the records and group offsets since it was excluded from the link");
    if (!link.report.lagging.contains(name)) continue;
    const cluster::LinkLag& lag = link.report.lagging.at(name);
    command.Say("warning", absl::StrCat(name, lag.records > 0 ? " lacks at least " + Grouped(lag.records) : " may lack",
                                        " records, and has not been complete for at least ", lag.seconds, " s"));
  }
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> uncopied, UncopiedTopics(command, link));
  const std::string never_copied = "these selected topics of the source were never copied: " + SomeNames(uncopied);
  if (!uncopied.empty()) command.Say("warning", never_copied);
  WarnOfUnreportedLag(command, link);
  if (link.report.topics_cut) command.Say("warning", "more topics lag than the brokers list");
  if (link.link.paused)
    command.Say("warning", absl::StrCat("the link is paused, so the topics lack all that the source got since then",
                                        command.options.topics.empty()
                                            ? ""
                                            : ". It reports stranded records only after `synod link resume`"));
  SYNOD_RETURN_IF_ERROR(CheckProducerIds(command, partitions));
  // A failover must work while brokers are down here too.
  for (const PartitionProducer& producer :
       ProducersOf(*command.local, partitions).value_or(std::vector<PartitionProducer>())) {
    if (producer.open_from < 0) continue;
    command.Say("warning", absl::StrCat(producer.partition.ToString(), ": the transaction of producer ", producer.id,
                                        " from offset ", producer.open_from, " will be aborted"));
  }
  // Only warnings, because the source is gone and offsets can be corrected afterwards.
  if (link.link.groups.empty()) {
    command.Say("warning", "the link copies no group offsets, so the source's groups may skip records here");
  } else if (!topics.empty()) {
    if (const absl::Status status = WarnOfSkippingGroups(command, link, topics); !status.ok())
      command.Say("warning", absl::StrCat("cannot tell which groups would skip records: ", status.message()));
  }
  command.Say("plan", absl::StrCat("A link does not copy the progress of share groups. ", kShareStartAdvice, "."));
  WarnOfUncopiedAcls(command, link);
  command.Say("plan",
              "Records that were not copied are lost, and a transaction can be committed in one partition and aborted "
              "in another.");
  if (!command.options.execute) {
    command.Say("plan", "Nothing was changed; add --execute to do this.");
    return absl::OkStatus();
  }
  // A partition whose leader is down has none, and one whose leader is changing gets a moment.
  const Offsets ends = KnownOffsetsOf(*command.local, partitions).value_or(KnownOffsets()).end.offsets;
  cluster::Loss loss{.kind = cluster::kFailoverLoss,
                     .reason = absl::StrCat("`synod link failover` gave up the records that link ", link.name,
                                            " had not copied; at its last report it was ", link.report.lag.records,
                                            " records behind", uncopied.empty() ? "" : ", and " + never_copied)};
  for (const TopicPartition& partition : partitions)
    loss.Add({partition, ends.contains(partition) ? ends.at(partition) : -1});
  return MakeWritable(command, topics, ends, loss);
}

}  // namespace synod::cli
