// What the brokers and `synod topic undelete` must agree on about a deleted topic (B30).
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::cluster {

// It has a new id, under which it is not registered yet. Only in this time do brokers give that id to their replicas.
inline bool IsBeingUndeleted(const KeptTopic& kept, const ClusterImage& image) {
  return !kept.new_id.empty() && image.topic(kept.new_id, nullptr) == nullptr && !image.deleted(kept.new_id);
}

// Below this much free space, a broker erases deleted topics early. It is far above the reserve, so that the space is
// free before a producer is refused.
inline int64_t BytesToKeepFree(int64_t disk_bytes) { return std::min(disk_bytes / 8, int64_t{4} << 30); }

}  // namespace synod::broker::cluster
