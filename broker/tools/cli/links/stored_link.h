// Reads and changes the znodes of links.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/cluster/link_report.h"
#include "broker/cluster/link_znodes.h"
#include "broker/tools/cli/cluster_znodes.h"

namespace synod::cli {

struct StoredLink {
  struct Topic : broker::cluster::LinkedTopic {
    broker::TopicId id;
    bool excluded = false;  // it follows, but gets nothing from the source
  };
  std::string name;
  broker::cluster::Link link;
  // A link has one record for a name: that of a promoted topic goes when a new topic of its name is copied.
  std::map<std::string, Topic> topics;
  broker::cluster::LinkReport report;  // of the brokers that are online

  // Also the excluded ones.
  std::vector<std::string> Following() const;
  // The record of the source's topic with this name and id. Null: there is none, or it is that of an earlier topic.
  const Topic* Of(const std::string& topic, const broker::TopicId& source_id) const;
  // Those of `names` that follow, or all such if there are no names. NotFound: one is not the link's.
  absl::StatusOr<std::vector<std::string>> Select(const std::vector<std::string>& names) const;
};

class LinkStore : public ClusterZnodes {
 public:
  // It may add further operations to the transaction.
  using TopicEdit = std::function<absl::Status(StoredLink::Topic* topic, std::vector<client::Operation>* more)>;

  using ClusterZnodes::ClusterZnodes;

  absl::StatusOr<std::map<std::string, StoredLink>> ReadAll();
  absl::StatusOr<StoredLink> Read(const std::string& name);

  // FailedPrecondition: the feature link.changes is not enabled.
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
