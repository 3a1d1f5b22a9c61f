// B10, B23: a replica that may have lost records does not resume its role. The cluster's other checks seldom notice,
// because the controller or the comparison of logs (B26) usually takes the role away first.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/cluster/cluster_image.h"
#include "broker/replication/replicas.h"

namespace synod::sim {

// Of one broker, through all its processes.
class RejoinChecker {
 public:
  explicit RejoinChecker(broker::BrokerId id) : id_(id) {}

  // The directory of a replica with records was removed, while the partition had this state.
  void OnLost(const broker::TopicId& topic, int32_t index, const broker::cluster::PartitionState& state);
  // Call after every task. Returns what is wrong.
  std::string Check(broker::replication::Replicas* replicas, const broker::cluster::ClusterImage& image,
                    const std::string& log_dir_id);

 private:
  // The default if the broker is not in the ISR.
  broker::Registration InSyncAs(const broker::cluster::PartitionState& state) const;

  const broker::BrokerId id_;
  std::map<std::pair<broker::TopicId, int32_t>, broker::Registration> lost_;  // until it is created again
};

}  // namespace synod::sim
