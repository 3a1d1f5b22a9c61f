#include "broker/tools/cli/links/stored_link.h"

#include <utility>

#include "broker/cluster/features.h"
#include "broker/cluster/links/link_groups.h"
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

kafka::ChildReader LinkStore::Reader() {
  return [this](std::string_view path) -> absl::StatusOr<std::vector<kafka::ChildZnode>> {
    SYNOD_ASSIGN_OR_RETURN(auto entries, Children(path));
    std::vector<kafka::ChildZnode> nodes;
    nodes.reserve(entries.size());
    for (client::ListEntry& entry : entries)
      nodes.push_back({std::move(entry.name), std::move(entry.data).value_or(""), entry.stat->version});
    return nodes;
  };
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

// Every command changes the link's version. Those of its topics do not count, because leaders write them too.
absl::Status LinkStore::Delete(const StoredLink& link) {
  const client::Operation unchanged = client::Operation::Check(cluster::LinkPath(link.name), link.link.version);
  std::vector<client::Operation> operations = {unchanged};
  for (const auto& [name, topic] : link.topics) {
    if (FillsTransaction(operations)) SYNOD_RETURN_IF_ERROR(Commit(std::exchange(operations, {unchanged}), "the link"));
    operations.push_back(client::Operation::Delete(cluster::LinkedTopicPath(topic.id)));
  }
  operations.push_back(client::Operation::Delete(cluster::LinkPath(link.name), link.link.version));
  DeleteSeenGroups(link.name, &operations);
  return Commit(std::move(operations), "the link");
}

}  // namespace synod::cli
