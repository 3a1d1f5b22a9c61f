#include "broker/tools/client/metadata.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/offsets_topic.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {

const Partition* Metadata::Find(const broker::TopicPartition& partition) const {
  const auto topic = topics.find(partition.topic);
  if (topic == topics.end()) return nullptr;
  const auto found = topic->second.partitions.find(partition.partition);
  return found == topic->second.partitions.end() ? nullptr : &found->second;
}

std::string Metadata::LeaderAddress(const broker::TopicPartition& partition) const {
  const Partition* const found = Find(partition);
  const auto leader = found == nullptr ? brokers.end() : brokers.find(found->leader);
  return leader == brokers.end() ? "" : leader->second.address;
}

absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection, const TopicNames& topics, size_t max_bytes) {
  broker::protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  if (topics.has_value()) {
    request.topics.emplace();
    for (const std::string& name : *topics) request.topics->push_back({{}, name});
  }
  SYNOD_ASSIGN_OR_RETURN(auto response, Call(connection, request, {.max_bytes = max_bytes}));
  Metadata metadata;
  metadata.cluster_id = response.cluster_id.value_or("");
  metadata.controller = response.controller_id;
  for (const auto& node : response.brokers) {
    const bool ipv6 = node.host.find(':') != std::string::npos && !node.host.starts_with('[');
    metadata.brokers[node.node_id] = {absl::StrCat(ipv6 ? "[" + node.host + "]" : node.host, ":", node.port),
                                      absl::StrCat(node.host, ":", node.port), node.rack};
  }
  for (auto& listed : response.topics) {
    // The built-in __consumer_offsets has no replicas, and its offsets are no counts of records, so it would distort
    // the tools' totals, rates and health.
    if (!topics.has_value() && listed.topic_id == broker::cluster::OffsetsTopic().id) continue;
    Topic& topic = metadata.topics[listed.name.value_or("")];
    topic.error_code = listed.error_code;
    topic.id.assign(listed.topic_id.bytes.begin(), listed.topic_id.bytes.end());
    for (auto& p : listed.partitions)
      topic.partitions[p.partition_index] = {p.leader_id, std::move(p.replica_nodes), std::move(p.isr_nodes),
                                             p.leader_epoch};
  }
  return metadata;
}

}  // namespace synod::kafka
