// Who leads a partition as far as clients are concerned.
#pragma once

#include <algorithm>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::handlers {

// The broker that the state names, registered now as it was when it was made leader: a restarted one leads only once
// the controller said so again (B3). Null: nobody, or nobody alive.
inline const cluster::BrokerInfo* LiveLeader(const cluster::ClusterImage& image, const cluster::PartitionState& state) {
  const cluster::BrokerInfo* const broker = image.broker(state.leader);
  const auto registration = state.registrations.find(state.leader);
  if (broker == nullptr || registration == state.registrations.end()) return nullptr;
  return broker->registration == registration->second ? broker : nullptr;
}

// Whether the controller has come to the topic since it was created.
inline bool HasStates(const cluster::TopicInfo& topic) {
  return std::any_of(topic.partitions.begin(), topic.partitions.end(),
                     [](const cluster::PartitionInfo& partition) { return partition.state.has_value(); });
}

// Whether every partition of the topic from `first` on has a leader: what those who create a topic wait for.
inline bool IsLed(const cluster::ClusterImage& image, const cluster::TopicInfo& topic, size_t first = 0) {
  return std::all_of(topic.partitions.begin() + static_cast<ptrdiff_t>(std::min(first, topic.partitions.size())),
                     topic.partitions.end(), [&](const cluster::PartitionInfo& partition) {
                       return partition.state.has_value() && LiveLeader(image, *partition.state) != nullptr;
                     });
}

}  // namespace synod::broker::handlers
