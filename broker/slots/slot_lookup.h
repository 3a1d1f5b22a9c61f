// Finds the slot of a group id or transactional id, and the broker that coordinates it (B8).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::slots {

// The longest group id. It stands in the path of every offset, with up to three bytes for each of its own.
inline constexpr size_t kMaxGroupBytes = 1024;

// The slot that a name hashes to: Java's String.hashCode, as in Kafka.
int32_t SlotOf(std::string_view name);

// The broker that owns a slot, if it is still registered as it was then. Null: the controller will name another.
const cluster::BrokerInfo* OwnerOf(const cluster::ClusterImage& image, int32_t slot);

// The owner of the name's slot.
inline const cluster::BrokerInfo* CoordinatorOf(const cluster::ClusterImage& image, std::string_view name) {
  return OwnerOf(image, SlotOf(name));
}

}  // namespace synod::broker::slots
