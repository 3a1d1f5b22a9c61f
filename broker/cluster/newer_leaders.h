// The leaders of partitions and slots that a broker has heard of from its peers, and that its own image does not show
// yet because it has lost the ensemble (B51). They only ever send clients elsewhere: no replica takes a role from them.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// Loop thread only. An entry counts until the image has reached its epoch, or shows another history.
class NewerLeaders {
 public:
  struct Leader {
    BrokerId broker;
    LeaderEpoch epoch;
    std::vector<BrokerId> isr;
  };

  // `image` must outlive it.
  explicit NewerLeaders(const ClusterImage* image) : image_(image) {}

  // Both return whether that is news.
  bool Add(const TopicId& topic, int32_t partition, Leader leader);
  bool AddSlot(int32_t slot, BrokerId broker, int32_t epoch);
  // Call after every change of the image.
  void DropOutdated();

  // Null: the image is as current as any peer's that has answered.
  const Leader* Of(const TopicPartition& name) const;
  // Null in that case too, or if the image has no address of the new owner.
  const BrokerInfo* OwnerOfSlot(int32_t slot) const;

 private:
  using Key = std::pair<TopicId, int32_t>;
  struct Owner {
    BrokerId broker;
    int32_t epoch = 0;
  };
  bool IsNewer(const Key& key, const Leader& leader) const;

  const ClusterImage* const image_;
  int64_t history_ = 0;
  std::map<Key, Leader> partitions_;
  std::map<int32_t, Owner> slots_;
};

}  // namespace synod::broker::cluster
