// Tells whether the cluster image is recent enough to decide what becomes of the data on this broker's disks (B9).
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::replication {

// Owned by Replicas, which feeds it. Loop thread only. The newest zxid never falls, even if the image does.
class ImageProgress {
 public:
  // `image` must outlive it.
  explicit ImageProgress(const cluster::ClusterImage* image) : image_(image) {}

  void OnRegistered(const Registration& registration) { registration_ = registration; }
  void OnImage() { newest_zxid_ = std::max(newest_zxid_, image_->zxid()); }

  // The image has all that this broker ever knew, and is that of its own cluster.
  bool complete() const {
    return registration_.czxid > 0 && image_->zxid() >= std::max(registration_.czxid, newest_zxid_) &&
           !image_->cluster_id_lost();
  }
  const Registration& registration() const { return registration_; }  // czxid 0: none yet

 private:
  const cluster::ClusterImage* const image_;
  Registration registration_;
  int64_t newest_zxid_ = 0;
};

// Whether the cluster may need what the broker has of the partition.
inline bool ListsBroker(const cluster::PartitionInfo& info, BrokerId id) {
  if (Contains(info.replicas, id)) return true;
  return info.state.has_value() && (info.state->leader == id || Contains(info.state->isr, id));
}

}  // namespace synod::broker::replication
