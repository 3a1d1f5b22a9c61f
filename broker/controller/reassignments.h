// Ends reassignments. An admin request names the replicas to come and to go (adding_replicas, removing_replicas of the
// topic); they catch up by themselves. Once enough are in sync (B21), one transaction takes the others out of
// assignment and in-sync set, and moves the leader if it was one of them. A cancelled reassignment needs nothing here:
// the topic has its old replicas again, and PartitionStates sees to the rest.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/topic_config.h"
#include "broker/controller/mandate.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"

namespace synod::broker::controller {

// Loop thread only.
class Reassignments {
 public:
  // All must outlive it. Begins with every topic of the image.
  Reassignments(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options, EventLog* events);
  void OnImage(const cluster::ImageDelta& delta);

 private:
  void Look(const std::string& topic);
  void FinishAll();
  void Finish(const std::string& topic);
  void NoteObstacles(const std::string& name, const cluster::TopicInfo& topic, const TopicSettings& settings);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  EventLog* const events_;
  const cluster::TopicConfig config_;
  // The last obstacle of each reassignment that waits, by topic and partition.
  std::map<std::string, std::map<int32_t, std::string>> obstacles_;
  std::set<std::string> topics_;  // to be looked at together, because a topic's assignment is one znode
  bool due_ = false;
};

}  // namespace synod::broker::controller
