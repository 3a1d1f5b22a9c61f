// The built-in __consumer_offsets for the handlers of stored topics. Metadata lists it, so a client that is told
// UNKNOWN_TOPIC_OR_PARTITION retries until it times out.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/cluster/offsets_topic.h"
#include "broker/handlers/dispatch/entry_result.h"

namespace synod::broker::handlers {

inline bool IsOffsetsTopic(const cluster::ClusterImage& image, std::string_view topic) {
  return topic == cluster::kOffsetsTopic && cluster::ServesOffsetsTopic(image);
}

inline bool IsOffsetsPartition(const cluster::ClusterImage& image, std::string_view topic, int32_t partition) {
  return IsOffsetsTopic(image, topic) && partition >= 0 && partition < cluster::kGroupSlots;
}

// REQUIRES: IsOffsetsPartition.
inline ErrorCode CheckOffsetsLeader(const cluster::ClusterImage& image, BrokerId broker, int32_t partition) {
  return image.group_slot(partition).broker == broker ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower;
}

inline EntryResult RefuseOffsetsChange(const std::string& consequence) {
  return {ErrorCode::kInvalidRequest,
          "__consumer_offsets is a read-only view, so " + consequence + "; leave it out of the request"};
}

}  // namespace synod::broker::handlers
