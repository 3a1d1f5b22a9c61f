// The partitions that have lost a replica in their present leader epoch, and therefore need a new one (B21).
#pragma once

#include <map>
#include <optional>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

class UnassignedEpochs {
 public:
  // After each batch of changes.
  void Note(const ClusterImage& image, const ImageDelta& delta) {
    if (epochs_.empty() && delta.unassigned.empty()) return;
    for (const TopicPartition& name : delta.partitions) {
      const PartitionInfo* const partition = image.partition(name);
      if (partition != nullptr && partition->state.has_value() &&
          (delta.unassigned.contains(name) || Of(name) == partition->state->leader_epoch)) {
        epochs_[name] = partition->state->leader_epoch;
      } else {
        epochs_.erase(name);
      }
    }
  }

  std::optional<LeaderEpoch> Of(const TopicPartition& name) const {
    const auto found = epochs_.find(name);
    return found == epochs_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  std::map<TopicPartition, LeaderEpoch> epochs_;
};

}  // namespace synod::broker::cluster
