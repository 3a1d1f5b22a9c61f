// Enables a feature of the cluster once all brokers support it (B20).
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/controller/mandate.h"

namespace synod::broker::controller {

// Loop thread only.
class FeatureGate {
 public:
  // Both must outlive it.
  FeatureGate(Mandate* mandate, const cluster::ClusterImage* image) : mandate_(mandate), image_(image) { Enable(); }
  void OnImage(const cluster::ImageDelta& delta);

 private:
  void Enable();

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  bool busy_ = false;
};

}  // namespace synod::broker::controller
