// Requests that only the leader of a partition answers: finding it here, and telling who it is instead (KIP-951).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/metadata_view.h"
#include "broker/handlers/metadata/read_only_topic.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/model/error_code.h"

namespace synod::broker::handlers {

struct Led {
  ErrorCode error = ErrorCode::kNone;
  replication::Partition* partition = nullptr;  // which this broker leads; null with an error
};

// kUnknownTopicOrPartition, kNotLeaderOrFollower; kFencedLeaderEpoch and kUnknownLeaderEpoch if the client says that it
// knows of another epoch
// (`current_leader_epoch` -1: it does not say). kInvalidTopicException for __consumer_offsets, which has no log.
inline Led FindLed(const DataParts& parts, const std::string& topic, int32_t partition,
                   int32_t current_leader_epoch = -1) {
  if (parts.image->partition({topic, partition}) == nullptr) {
    return {IsOffsetsPartition(*parts.image, topic, partition) ? ErrorCode::kInvalidTopicException
                                                               : ErrorCode::kUnknownTopicOrPartition};
  }
  replication::Partition* const found = parts.replicas->Find(topic, partition);
  if (found == nullptr) return {ErrorCode::kNotLeaderOrFollower};
  const ErrorCode error = found->CheckLeader(current_leader_epoch);
  return {error, error == ErrorCode::kNone ? found : nullptr};
}

// Spares a client that came to the wrong broker the search for the right one. `entry` and `response` are those of
// Produce or Fetch.
template <typename Entry, typename Response>
void HintLeader(const DataParts& parts, std::string_view listener, const TopicPartition& partition, Entry* entry,
                Response* response) {
  const cluster::PartitionInfo* const info = parts.image->partition(partition);
  if (info == nullptr || !info->state.has_value()) return;
  const cluster::NewerLeaders::Leader* const newer = parts.replicas->newer_leaders().Of(partition);
  const cluster::BrokerInfo* const leader =
      newer != nullptr ? parts.image->broker(newer->broker) : LiveLeader(*parts.image, *info->state);
  const cluster::Endpoint* const endpoint = leader == nullptr ? nullptr : EndpointOf(*leader, listener);
  if (endpoint == nullptr) return;
  entry->current_leader = typename decltype(entry->current_leader)::value_type();  // clang rejects emplace() here
  entry->current_leader->leader_id = leader->id.value();
  entry->current_leader->leader_epoch = (newer != nullptr ? newer->epoch : info->state->leader_epoch).value();
  auto& nodes = response->node_endpoints;
  const bool named = std::any_of(nodes.begin(), nodes.end(),
                                 [leader](const auto& node) { return node.node_id == leader->id.value(); });
  if (named) return;
  auto& node = nodes.emplace_back();
  node.node_id = leader->id.value();
  node.host = endpoint->host;
  node.port = endpoint->port;
  if (!leader->rack.empty()) node.rack = leader->rack;
}

}  // namespace synod::broker::handlers
