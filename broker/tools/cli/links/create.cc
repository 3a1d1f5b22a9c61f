// link create: checks both clusters, and writes the link with the topics that it attaches.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/kafka_transactions.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/preflight.h"
#include "broker/tools/cli/links/queries.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

// What --force does not override.
absl::Status CheckLinkFits(LinkCommand& command, const StoredLink& wanted) {
  SYNOD_ASSIGN_OR_RETURN(const bool enabled, command.store.HasFeature(cluster::kTopicLinksFeature));
  if (!enabled)
    return absl::FailedPreconditionError("links need the feature topic.links; upgrade all brokers to 0.4 or later");
  if (cluster::UsesLinkChanges(wanted.link)) SYNOD_RETURN_IF_ERROR(command.store.CheckLinkChanges());
  if (wanted.link.source_cluster == command.local->metadata().cluster_id)
    return absl::FailedPreconditionError(command.options.source_config +
                                         " leads to this cluster; name the source in its bootstrap.servers");
  SYNOD_ASSIGN_OR_RETURN(const auto links, command.store.ReadAll());
  if (links.contains(wanted.name)) return absl::AlreadyExistsError("link " + wanted.name + " already exists");
  return CheckOtherLinks(command.store, wanted);
}

// A topic that either side hides would not be attached, and would go on taking writes here. The ensemble lists all.
absl::Status FindHiddenTopics(LinkCommand& command, const cluster::LinkSelection& selection, LinkFindings* found) {
  SYNOD_ASSIGN_OR_RETURN(const auto nodes, command.store.Children(cluster::kTopicsPath));
  std::vector<std::string> selected;
  for (const client::ListEntry& node : nodes) {
    if (selection.HasTopic(node.name)) selected.push_back(node.name);
  }
  const absl::Status visible = command.CheckTopicsAreVisible(selected);
  if (!absl::IsPermissionDenied(visible)) return visible;
  found->errors.push_back(absl::StrCat(visible.message(),
                                       ", or leave them out with --exclude-topics. Hidden topics are not attached, "
                                       "and stay writable here"));
  return absl::OkStatus();
}

// Kafka's protocol does not tell whose offsets are pending, but the names of their znodes do.
absl::StatusOr<std::set<int64_t>> ProducersWithOffsetsIn(LinkStore& store, const std::vector<std::string>& topics) {
  SYNOD_ASSIGN_OR_RETURN(const auto groups, store.Children(cluster::kGroupsPath));
  std::set<int64_t> producers;
  for (const client::ListEntry& group : groups) {
    SYNOD_ASSIGN_OR_RETURN(const auto pending, store.Children(absl::StrCat(std::string(cluster::kGroupsPath), "/",
                                                                           group.name, "/pending")));
    for (const client::ListEntry& offset : pending) {
      const std::vector<std::string> parts = absl::StrSplit(offset.name, absl::MaxSplits('-', 2));
      int64_t id = 0;
      if (parts.size() == 3 && absl::SimpleAtoi(parts[0], &id) &&
          std::ranges::binary_search(topics, cluster::UnescapeName(parts[2]).value_or("")))
        producers.insert(id);
    }
  }
  return producers;
}

}  // namespace

absl::Status AbortTransactionsIn(LinkCommand& command, const std::vector<std::string>& topics, bool execute) {
  if (topics.empty()) return absl::OkStatus();
  const TransactionList list = ListTransactions(*command.local, /*unfinished_only=*/true);
  absl::Status status;
  if (!list.failures.empty()) status = absl::UnavailableError("cannot list all transactions: " + list.failures.front());
  if (list.transactions.empty()) return status;
  SYNOD_ASSIGN_OR_RETURN(const std::set<int64_t> producers, ProducersWithOffsetsIn(command.store, topics));
  const auto in_topics = [&topics](const TopicPartition& name) {
    return std::ranges::binary_search(topics, name.topic);
  };
  for (const KafkaTransaction& each : list.transactions) {
    if (!each.open() || (!producers.contains(each.producer_id) && std::ranges::none_of(each.partitions, in_topics)))
      continue;
    if (const absl::Status aborted = execute ? AbortTransaction(*command.local, each) : absl::OkStatus();
        !aborted.ok()) {
      status.Update(absl::FailedPreconditionError(
          absl::StrCat("cannot abort the transaction of ", each.id, ": ", aborted.message())));
      continue;
    }
    command.Say("warning",
                absl::StrCat("the open transaction of ", each.id, " has records or offsets in these topics, and ",
                             execute ? "was" : "will be", " aborted"));
  }
  return status;
}

StoredLink::Topic AttachedTopic(const std::string& link, const std::string& name, const kafka::Topic& copy,
                                const kafka::Topic& original) {
  StoredLink::Topic topic{{.link = link, .name = name, .source_id = IdOfTopic(original)}, IdOfTopic(copy)};
  for (const auto& [index, partition] : copy.partitions) topic.partitions[index].unconfirmed = true;
  for (const kafka::Topic* side : {&copy, &original}) {
    for (const auto& [index, partition] : side->partitions) {
      const broker::LeaderEpoch epoch = std::min(broker::LeaderEpoch(partition.leader_epoch), cluster::kSourceEpochMax);
      topic.epoch_floor = std::max(topic.epoch_floor, epoch + cluster::kLinkEpochGap);
    }
  }
  return topic;
}

absl::Status CheckOtherLinks(LinkStore& store, const StoredLink& wanted) {
  SYNOD_ASSIGN_OR_RETURN(auto links, store.ReadAll());
  links.erase(wanted.name);
  for (const auto& [name, other] : links) {
    if (wanted.link.acls && other.link.acls && !other.link.ended)
      return absl::FailedPreconditionError("link " + name + " already copies ACLs, and only one can; leave out --acls");
    for (const auto& [topic, attached] : wanted.topics) {
      if (other.topics.contains(topic))
        return absl::FailedPreconditionError(
            absl::StrCat("topic ", topic, " belongs to link ", name, "; delete that link first"));
    }
  }
  return absl::OkStatus();
}

absl::Status CreateLink(LinkCommand& command) {
  const LinkOptions& o = command.options;
  StoredLink link{o.name, o.link};
  link.link.source_cluster = command.source->metadata().cluster_id;
  const cluster::LinkSelection selection(link.link);
  std::vector<std::string> topics, existing;
  for (const auto& [name, topic] : command.source->metadata().topics) {
    if (!selection.HasTopic(name)) continue;
    topics.push_back(name);
    if (!command.local->metadata().topics.contains(name)) continue;
    existing.push_back(name);
    if (o.attach) link.topics[name] = AttachedTopic(o.name, name, command.local->metadata().topics.at(name), topic);
  }
  SYNOD_RETURN_IF_ERROR(CheckLinkFits(command, link));
  SYNOD_ASSIGN_OR_RETURN(LinkFindings found, CheckNewLink(command, topics));
  if (o.attach) SYNOD_RETURN_IF_ERROR(FindHiddenTopics(command, selection, &found));
  if (!existing.empty() && o.attach)
    found.notes.push_back("these topics become read-only here: " + SomeNames(existing));
  if (!existing.empty() && !o.attach)
    found.errors.push_back("these topics exist here; delete them, or use --attach if they were the source's origin: " +
                           SomeNames(existing));
  for (const std::string& note : found.notes) command.Say("note", note);
  for (const std::string& warning : found.warnings) command.Say("warning", warning);
  for (const std::string& error : found.errors) command.Say("error", error);
  if (!found.errors.empty() && (o.check || !o.force))
    return absl::FailedPreconditionError(
        "nothing was changed; correct the errors above, or create the link with --force");
  if (!o.attach) existing.clear();
  if (o.check) {
    SYNOD_RETURN_IF_ERROR(AbortTransactionsIn(command, existing, /*execute=*/false));
    command.Say("done", "The link can be created. Nothing was changed.");
    return absl::OkStatus();
  }
  SYNOD_RETURN_IF_ERROR(command.store.Create(link));
  // Only now, when no further one can write to the topics.
  if (const absl::Status status = AbortTransactionsIn(command, existing, /*execute=*/true); !status.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "created link ", o.name, ", but: ", status.message(),
        ". End the open transactions of its topics with `synod transaction list --unfinished` and `abort`"));
  }
  command.Say("done",
              absl::StrCat("Created link ", o.name, ". Every broker needs ", o.name,
                           ".properties in its synod.link.config.dir; see `synod link describe ", o.name, "`."));
  return absl::OkStatus();
}

}  // namespace synod::cli
