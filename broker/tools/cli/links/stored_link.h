// Reads and changes the znodes of links.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/cluster_znodes.h"
#include "broker/tools/client/link_state.h"

namespace synod::cli {

using kafka::StoredLink;

class LinkStore : public ClusterZnodes {
 public:
  // It may add further operations to the transaction.
  using TopicEdit = std::function<absl::Status(StoredLink::Topic* topic, std::vector<client::Operation>* more)>;

  using ClusterZnodes::ClusterZnodes;

  kafka::ChildReader Reader();
  absl::StatusOr<std::map<std::string, StoredLink>> ReadAll() { return kafka::ReadStoredLinks(Reader()); }
  absl::StatusOr<StoredLink> Read(const std::string& name) { return kafka::ReadStoredLink(Reader(), name); }

  // FailedPrecondition: the feature link.changes is not enabled, or a broker lacks it.
  absl::Status CheckLinkChanges();

  // With a `link.version`, it adds the topics to that version of an existing link, and then replaces its settings.
  absl::Status Create(const StoredLink& link);
  // Changes the topics, a few hundred in a transaction, and with the last of them the link. Each transaction changes
  // the version of the link's znode, which stops what the brokers have decided before (C6).
  absl::Status Change(const std::string& name, const std::vector<std::string>& topics, const TopicEdit& edit,
                      const std::function<void(broker::cluster::Link*)>& edit_link = nullptr);
  absl::Status Delete(const StoredLink& link);
};

}  // namespace synod::cli
