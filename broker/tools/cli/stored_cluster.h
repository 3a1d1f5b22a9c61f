// The state of the brokers and partitions, read from their znodes. That works while no broker runs, and needs no Kafka
// credentials.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/cluster/cluster_image.h"
#include "broker/tools/client/cluster_health.h"
#include "broker/tools/client/security.h"
#include "coordinator/cli/ensemble/broker_health.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

struct StoredCluster {
  bool exists = false;                           // a broker has registered at some time
  std::map<int32_t, std::string> registrations;  // of the brokers that are online
  kafka::ClusterHealth health;
  std::map<broker::BrokerId, broker::cluster::BrokerInfo> brokers;  // the registrations that are Synod's
  // Only from ReadAll. Each partition has a state, which is empty before its first election.
  std::map<broker::TopicPartition, broker::cluster::PartitionInfo> partitions;
  broker::BrokerId controller = broker::kNoBroker;
  std::map<std::string, broker::cluster::RecoveryStatus> recoveries;  // by topic

  // Whether the partition waits for its recovery after a restore, so that its state is not in force (K12).
  bool IsRecovering(const broker::TopicPartition& name) const;
  // Decodes a topic's znode, and marks the replicas that `brokers` report as slow or offline. Empty if it is malformed.
  std::vector<broker::cluster::PartitionInfo> PartitionsIn(const std::string& topic_znode) const;
};

// Every call blocks. Errors: Unavailable, PermissionDenied, and Cancelled once `cancelled` has returned true.
class StoredClusterReader {
 public:
  StoredClusterReader(client::BlockingClient* client, client::ReadStrength strength,
                      std::function<bool()> cancelled = nullptr)
      : client_(client->async()), strength_(strength), cancelled_(std::move(cancelled)) {}

  // `root` is "", or a path below the client's chroot. The first leaves out the partitions.
  absl::StatusOr<StoredCluster> ReadBrokers(const std::string& root = "");
  absl::StatusOr<StoredCluster> ReadAll(const std::string& root = "");
  // Oldest first. An entry that does not parse counts as an unacknowledged loss.
  absl::StatusOr<std::vector<broker::cluster::Loss>> ReadLosses(const std::string& root = "");
  // What the running brokers of `cluster` have reported about their logs since they registered, by topic.
  absl::StatusOr<std::map<std::string, broker::cluster::RecoveryReports>> ReadReports(const StoredCluster& cluster);
  // Those of the first 1,000 top-level znodes that are the chroot of a cluster; none if the root may not be listed.
  absl::StatusOr<std::vector<std::string>> FindRoots();
  // Also true if an ACL hides the answer.
  bool MayHaveShareGroups(const std::string& root);

 private:
  template <typename T, typename Send>
  absl::StatusOr<T> Await(const std::string& path, Send send);
  // Empty if the znode does not exist.
  absl::StatusOr<std::vector<client::ListEntry>> Children(const std::string& path, bool with_data);
  absl::StatusOr<std::vector<client::ReadResult>> ReadEach(const std::vector<client::ReadOperation>& operations);
  absl::Status ReadLinks(const std::string& root, kafka::ClusterHealth* health);

  client::Client& client_;
  const client::ReadStrength strength_;
  const std::function<bool()> cancelled_;
};

// For what Kafka's protocol does not tell. Empty if the command does not find its brokers through the ensemble, or the
// znodes cannot be read.
StoredCluster StoredBrokersIfKnown(Environment& env, const kafka::KafkaSecurity& security);

// For Environment::monitor_brokers.
std::unique_ptr<BrokerMonitor> MonitorBrokers(Environment& env, bool contact);

}  // namespace synod::cli
