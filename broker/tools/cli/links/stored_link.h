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
#include "coordinator/client/blocking.h"

namespace synod::cli {

struct StoredLink {
  struct Topic : broker::cluster::LinkedTopic {
    broker::TopicId id;
  };
  std::string name;
  broker::cluster::Link link;
  std::map<std::string, Topic> topics;
  broker::cluster::LinkReport report;  // of the brokers that are online

  std::vector<std::string> Following() const;
  // Those of `names` that follow, or all such if there are no names. NotFound: one is not the link's.
  absl::StatusOr<std::vector<std::string>> Select(const std::vector<std::string>& names) const;
};

// Every call blocks, and reads linearizably.
class LinkStore {
 public:
  // It may add further operations to the transaction.
  using TopicEdit = std::function<absl::Status(StoredLink::Topic* topic, std::vector<client::Operation>* more)>;

  explicit LinkStore(client::BlockingClient* client) : client_(*client) {}

  absl::StatusOr<std::map<std::string, StoredLink>> ReadAll();
  absl::StatusOr<StoredLink> Read(const std::string& name);
  // nullopt: there is no such znode.
  absl::StatusOr<std::optional<client::NodeValue>> Get(std::string_view path);

  absl::Status Create(const StoredLink& link);
  // Changes the topics, a few hundred in a transaction, and with the last of them the link. Each transaction changes
  // the version of the link's znode, which stops what the brokers have decided before (C6).
  absl::Status Change(const std::string& name, const std::vector<std::string>& topics, const TopicEdit& edit,
                      const std::function<void(broker::cluster::Link*)>& edit_link = nullptr);
  absl::Status Delete(const StoredLink& link);

 private:
  absl::StatusOr<std::vector<client::ListEntry>> Children(std::string_view path);
  // Aborted: somebody else has changed one of the znodes.
  absl::Status Commit(std::vector<client::Operation> operations);

  client::BlockingClient& client_;
};

}  // namespace synod::cli
