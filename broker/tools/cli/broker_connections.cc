#include "broker/tools/cli/broker_connections.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::cli {

absl::StatusOr<BrokerConnections> BrokerConnections::Create(KafkaClient& client) {
  BrokerConnections connections;
  SYNOD_ASSIGN_OR_RETURN(connections.cluster_, client.BrokersAndTopics());
  connections.security_ = client.security();
  connections.timeout_ = absl::Milliseconds(client.timeout_ms());
  return connections;
}

int32_t BrokerConnections::LeaderOf(const TopicPartition& partition) const {
  const auto topic = std::partition_point(cluster_.topics.begin(), cluster_.topics.end(),
                                          [&](const KafkaTopic& other) { return other.name < partition.topic; });
  if (topic == cluster_.topics.end() || topic->name != partition.topic) return -1;
  const auto index = static_cast<size_t>(partition.partition);
  return index < topic->partitions.size() ? topic->partitions[index].leader : -1;
}

std::map<int32_t, std::vector<TopicPartition>> BrokerConnections::ByLeader(
    const std::vector<TopicPartition>& partitions) const {
  std::map<int32_t, std::vector<TopicPartition>> led;
  for (const TopicPartition& partition : partitions) led[LeaderOf(partition)].push_back(partition);
  led.erase(-1);
  return led;
}

absl::StatusOr<kafka::KafkaConnection*> BrokerConnections::Connect(int32_t broker) {
  if (const auto failure = failures_.find(broker); failure != failures_.end()) return failure->second;
  if (const auto open = connections_.find(broker); open != connections_.end()) return open->second.get();
  const auto known = std::find_if(brokers().begin(), brokers().end(),
                                  [broker](const KafkaBroker& other) { return other.id == broker; });
  if (known == brokers().end()) return Fail(broker, absl::UnavailableError("not online"));
  std::string address = known->address;
  const size_t port = address.rfind(':');
  if (address.find(':') != port && !address.starts_with('[')) address.insert(port, "]").insert(0, 1, '[');
  auto connection = kafka::KafkaConnection::Open(address, *security_, timeout_);
  if (!connection.ok()) return Fail(broker, connection.status());
  return (connections_[broker] = *std::move(connection)).get();
}

absl::Status BrokerConnections::Fail(int32_t broker, const absl::Status& status) {
  connections_.erase(broker);
  return failures_[broker] = absl::Status(status.code(), absl::StrCat("broker ", broker, ": ", status.message()));
}

}  // namespace synod::cli
