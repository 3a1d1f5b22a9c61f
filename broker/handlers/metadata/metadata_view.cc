#include "broker/handlers/metadata/metadata_view.h"

#include <algorithm>
#include <vector>

#include "broker/cluster/offsets_topic.h"
#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/topic_name.h"

namespace synod::broker::handlers {
namespace {

constexpr int16_t kOldClients = 0;          // version that knows no dead replicas
constexpr int16_t kKnowsListenerError = 6;  // first version that may be told LISTENER_NOT_FOUND

}  // namespace

const cluster::Endpoint* EndpointOf(const cluster::BrokerInfo& broker, std::string_view listener) {
  const auto at = std::find_if(broker.endpoints.begin(), broker.endpoints.end(),
                               [&](const cluster::Endpoint& endpoint) { return endpoint.listener == listener; });
  return at == broker.endpoints.end() ? nullptr : &*at;
}

int32_t ControllerForClients(const cluster::ClusterImage& image, std::string_view listener) {
  const cluster::BrokerInfo* const controller = image.broker(image.controller().broker);
  if (controller != nullptr && EndpointOf(*controller, listener) != nullptr) return controller->id.value();
  for (const auto& [id, broker] : image.brokers()) {
    if (EndpointOf(broker, listener) != nullptr) return id.value();
  }
  return -1;
}

bool ListsOffsetsTopic(const cluster::ClusterImage& image) {
  return cluster::ServesOffsetsTopic(image) && HasStates(cluster::OffsetsTopicWithLeaders(image));
}

protocol::MetadataResponse MetadataView::Cluster() const {
  protocol::MetadataResponse response;
  for (const auto& [id, broker] : image_.brokers()) {
    const cluster::Endpoint* const endpoint = EndpointOf(broker, listener_);
    if (endpoint == nullptr) continue;
    auto& out = response.brokers.emplace_back();
    out.node_id = id.value();
    out.host = endpoint->host;
    out.port = endpoint->port;
    if (!broker.rack.empty()) out.rack = broker.rack;
  }
  if (!image_.cluster_id().empty()) response.cluster_id = image_.cluster_id();
  response.controller_id = ControllerForClients(image_, listener_);
  return response;
}

MetadataTopic MetadataView::Topic(const std::string& name, const cluster::TopicInfo& topic) const {
  if (&topic == &cluster::OffsetsTopic()) return Topic(name, cluster::OffsetsTopicWithLeaders(image_));
  MetadataTopic out;
  out.name = name;
  out.topic_id = topic.id;
  out.is_internal = IsInternalTopic(name);
  out.partitions.reserve(topic.partitions.size());
  if (!HasStates(topic)) {
    out.error_code = static_cast<int16_t>(ErrorCode::kLeaderNotAvailable);
    return out;
  }
  // All of them, led or not: producers choose a partition by their number.
  for (TopicPartition each{name, 0}; each.partition < std::ssize(topic.partitions); ++each.partition)
    out.partitions.push_back(Describe(each, topic.partitions[each.partition]));
  return out;
}

MetadataTopic MetadataView::Refusal(std::optional<std::string> name, ErrorCode error) {
  MetadataTopic out;
  out.is_internal = name && IsInternalTopic(*name);
  out.name = std::move(name);
  out.error_code = static_cast<int16_t>(error);
  return out;
}

MetadataView::Partition MetadataView::Describe(const TopicPartition& name,
                                               const cluster::PartitionInfo& partition) const {
  const auto is_dead = [&](int32_t id) {
    return image_.broker(BrokerId(id)) == nullptr || Contains(partition.offline, BrokerId(id));
  };
  Partition out;
  out.partition_index = name.partition;
  out.replica_nodes = Numbers(partition.replicas);
  const cluster::BrokerInfo* leader = nullptr;
  if (const cluster::NewerLeaders::Leader* const newer = newer_ == nullptr ? nullptr : newer_->Of(name)) {
    leader = image_.broker(newer->broker);
    out.leader_epoch = newer->epoch.value();
    out.isr_nodes = Numbers(newer->isr);
  } else if (partition.state) {
    leader = LiveLeader(image_, *partition.state);
    out.leader_epoch = partition.state->leader_epoch.value();
    out.isr_nodes = Numbers(partition.state->isr);
  }
  std::copy_if(out.replica_nodes.begin(), out.replica_nodes.end(), std::back_inserter(out.offline_replicas), is_dead);

  ErrorCode error = ErrorCode::kNone;
  if (version_ == kOldClients) {
    const size_t dead = std::erase_if(out.replica_nodes, is_dead) + std::erase_if(out.isr_nodes, is_dead);
    if (dead != 0) error = ErrorCode::kReplicaNotAvailable;
  }
  out.leader_id = leader == nullptr ? -1 : leader->id.value();
  if (leader == nullptr) {
    error = ErrorCode::kLeaderNotAvailable;
  } else if (EndpointOf(*leader, listener_) == nullptr) {
    out.leader_id = -1;
    error = version_ >= kKnowsListenerError ? ErrorCode::kListenerNotFound : ErrorCode::kLeaderNotAvailable;
  }
  out.error_code = static_cast<int16_t>(error);
  return out;
}

}  // namespace synod::broker::handlers
