#include "broker/tools/cli/links/stored_link.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/cluster/link_groups.h"
#include "broker/cluster/link_rules.h"
#include "broker/cluster/store.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

constexpr int kLinkConflictsMax = 50;  // leaders write the same znodes

bool FillsTransaction(const std::vector<client::Operation>& operations) {
  size_t bytes = 0;
  for (const client::Operation& operation : operations) bytes += operation.data ? operation.data->size() : 0;
  return operations.size() >= cluster::Store::kMaxWrites / 2 || bytes >= cluster::Store::kMaxBytes / 2;
}

// Also for a new link, because the tool of release 0.4 leaves them behind.
void DeleteSeenGroups(const std::string& link, std::vector<client::Operation>* operations) {
  for (const std::string& path : {std::string(cluster::kSeenGroupsPath), cluster::SeenGroupsPath(link)})
    operations->push_back(client::Operation::Create(path, "", {.on_existing = client::OnExisting::kKeep}));
  operations->push_back(client::Operation::DeleteTree(cluster::SeenGroupsPath(link)));  // fails on a missing znode
}

}  // namespace

std::vector<std::string> StoredLink::Following() const {
  std::vector<std::string> names;
  for (const auto& [topic_name, topic] : topics) {
    if (!topic.promoted) names.push_back(topic_name);
  }
  return names;
}

const StoredLink::Topic* StoredLink::Of(const std::string& topic, const broker::TopicId& source_id) const {
  const auto found = topics.find(topic);
  return found == topics.end() || found->second.IsReplacedBy(source_id) ? nullptr : &found->second;
}

absl::StatusOr<std::vector<std::string>> StoredLink::Select(const std::vector<std::string>& names) const {
  for (const std::string& topic : names) {
    if (!topics.contains(topic))
      return absl::NotFoundError(
          absl::StrCat("link ", name, " has no topic ", topic, "; see `synod link describe ", name, "`"));
  }
  std::vector<std::string> selected = Following();
  std::erase_if(selected,
                [&](const std::string& topic) { return !names.empty() && std::ranges::count(names, topic) == 0; });
  return selected;
}

absl::StatusOr<std::map<std::string, StoredLink>> LinkStore::ReadAll() {
  SYNOD_ASSIGN_OR_RETURN(const auto link_nodes, Children(cluster::kLinksPath));
  SYNOD_ASSIGN_OR_RETURN(const auto topic_nodes, Children(cluster::kLinkedTopicsPath));
  SYNOD_ASSIGN_OR_RETURN(const auto report_nodes, Children(cluster::kLinkReportsPath));
  SYNOD_ASSIGN_OR_RETURN(const auto online, Children(cluster::kBrokerIdsPath));
  std::map<std::string, StoredLink> links;
  cluster::LinkReports reports;
  for (const client::ListEntry& node : link_nodes) {
    const auto link = cluster::DecodeLink(node.data.value_or(""), node.stat->version);
    if (!link.ok())
      return absl::DataLossError(absl::StrCat(cluster::LinkPath(node.name), ": ", link.status().message()));
    links[node.name] = {node.name, *link};
    reports[node.name] = {};
  }
  for (const client::ListEntry& node : topic_nodes) {
    broker::TopicId id;
    if (!broker::TopicId::Parse(node.name, &id)) continue;
    const auto topic = cluster::DecodeLinkedTopic(node.data.value_or(""), node.stat->version);
    if (!topic.ok())
      return absl::DataLossError(absl::StrCat(cluster::LinkedTopicPath(id), ": ", topic.status().message()));
    if (links.contains(topic->link)) links[topic->link].topics[topic->name] = {*topic, id};
  }
  for (const client::ListEntry& node : report_nodes) {
    if (std::ranges::count(online, node.name, &client::ListEntry::name) > 0)
      cluster::AddLinkReports(node.data.value_or(""), &reports);
  }
  for (auto& [name, link] : links) {
    link.report = std::move(reports[name]);
    const cluster::LinkSelection selection(link.link);
    for (auto& [topic_name, topic] : link.topics)
      topic.excluded = !topic.promoted && selection.ExcludesTopic(topic_name);
  }
  return links;
}

absl::StatusOr<StoredLink> LinkStore::Read(const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(auto links, ReadAll());
  if (links.contains(name)) return std::move(links[name]);
  return absl::NotFoundError("link " + name +
                             " does not exist; see `synod link list`, with the brokers' chroot in --servers");
}

absl::Status LinkStore::CheckLinkChanges() {
  SYNOD_ASSIGN_OR_RETURN(const bool enabled, HasFeature(cluster::kLinkChangesFeature));
  if (enabled) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "pausing a link, and adding or excluding names, need the feature link.changes; upgrade all brokers");
}

// An attached topic is read-only from its transaction on. If the command ends early, the rest are conflicts.
absl::Status LinkStore::Create(const StoredLink& link) {
  const client::CreateOptions if_missing{.on_existing = client::OnExisting::kKeep};
  std::vector<client::Operation> operations = {
      client::Operation::Create(std::string(cluster::kLinksPath), "", if_missing),
      client::Operation::Create(std::string(cluster::kLinkedTopicsPath), "", if_missing)};
  const std::string path = cluster::LinkPath(link.name), data = cluster::EncodeLink(link.link);
  if (link.link.version < 0) {
    operations.push_back(client::Operation::Create(path, data));
    DeleteSeenGroups(link.name, &operations);
  }
  for (const auto& [name, topic] : link.topics) {
    if (FillsTransaction(operations)) SYNOD_RETURN_IF_ERROR(Commit(std::exchange(operations, {}), "the link"));
    operations.push_back(
        client::Operation::Create(cluster::LinkedTopicPath(topic.id), cluster::EncodeLinkedTopic(topic)));
  }
  if (link.link.version >= 0) operations.push_back(client::Operation::Set(path, data, link.link.version));
  return Commit(std::move(operations), "the link");
}

absl::Status LinkStore::Change(const std::string& name, const std::vector<std::string>& topics, const TopicEdit& edit,
                               const std::function<void(cluster::Link*)>& edit_link) {
  size_t done = 0;
  for (int conflicts = 0;;) {
    SYNOD_ASSIGN_OR_RETURN(StoredLink link, Read(name));
    SYNOD_RETURN_IF_ERROR(link.Select(topics).status());
    std::vector<client::Operation> operations;
    size_t next = done;
    for (; next < topics.size() && !FillsTransaction(operations); ++next) {
      StoredLink::Topic& topic = link.topics.at(topics[next]);
      SYNOD_RETURN_IF_ERROR(edit(&topic, &operations));
      operations.push_back(
          client::Operation::Set(cluster::LinkedTopicPath(topic.id), cluster::EncodeLinkedTopic(topic), topic.version));
    }
    if (next == topics.size() && edit_link != nullptr) edit_link(&link.link);
    operations.push_back(
        client::Operation::Set(cluster::LinkPath(name), cluster::EncodeLink(link.link), link.link.version));
    absl::Status status = Commit(std::move(operations), "the link");
    if (absl::IsAborted(status) && ++conflicts < kLinkConflictsMax) continue;
    if (!status.ok() || next == topics.size()) return status;
    done = next;
  }
}

absl::Status LinkStore::Delete(const StoredLink& link) {
  std::vector<client::Operation> operations;
  for (const auto& [name, topic] : link.topics) {
    if (FillsTransaction(operations)) SYNOD_RETURN_IF_ERROR(Commit(std::exchange(operations, {}), "the link"));
    operations.push_back(client::Operation::Delete(cluster::LinkedTopicPath(topic.id), topic.version));
  }
  operations.push_back(client::Operation::Delete(cluster::LinkPath(link.name), link.link.version));
  DeleteSeenGroups(link.name, &operations);
  return Commit(std::move(operations), "the link");
}

}  // namespace synod::cli
