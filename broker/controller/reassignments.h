// Ends reassignments. An admin request names the replicas to come and to go (adding_replicas, removing_replicas of the
// topic); they catch up by themselves. Once the new ones are in sync, one transaction takes the others out of
// assignment and in-sync set, and moves the leader if it was one of them. A cancelled reassignment needs nothing here:
// the topic has its old replicas again, and PartitionStates sees to the rest.
#pragma once

#include <set>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/mandate.h"
#include "broker/model/event_log.h"

namespace synod::broker::controller {

// Loop thread only.
class Reassignments {
 public:
  // All must outlive it. Begins with every topic of the image.
  Reassignments(Mandate* mandate, const cluster::ClusterImage* image, EventLog* events);
  void OnImage(const cluster::ImageDelta& delta);

 private:
  void Look(const std::string& topic);
  void FinishAll();
  void Finish(const std::string& topic);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  EventLog* const events_;
  std::set<std::string> topics_;  // to be looked at together, because a topic's assignment is one znode
  bool due_ = false;
};

}  // namespace synod::broker::controller
