// How far `synod topic undelete` has come with a deleted topic (B30).
#pragma once

#include "broker/cluster/cluster_image.h"

namespace synod::broker::cluster {

// It has a new id, under which it is not registered yet. Only in this time do brokers give that id to their replicas.
inline bool IsBeingUndeleted(const KeptTopic& kept, const ClusterImage& image) {
  return !kept.new_id.empty() && image.topic(kept.new_id, nullptr) == nullptr && !image.deleted(kept.new_id);
}

}  // namespace synod::broker::cluster
