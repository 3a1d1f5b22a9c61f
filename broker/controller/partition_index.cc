#include "broker/controller/partition_index.h"

namespace synod::broker::controller {

PartitionIndex::PartitionIndex(const cluster::ClusterImage* image) : image_(image) {
  for (const auto& [name, topic] : image_->topics()) {
    TopicPartition partition{name, 0};
    for (const cluster::PartitionInfo& info : topic.partitions) {
      Add(partition, info);
      ++partition.partition;
    }
  }
}

void PartitionIndex::OnImage(const cluster::ImageDelta& delta) {
  for (const TopicPartition& name : delta.partitions) {
    const cluster::PartitionInfo* partition = image_->partition(name);
    // Most changes are of the leader or the in-sync set, and leave the replicas listed as they are.
    for (auto& [broker, partitions] : partitions_) {
      if (partition == nullptr || !Contains(partition->replicas, broker)) partitions.erase(name);
    }
    if (partition != nullptr) Add(name, *partition);
  }
}

const PartitionIndex::Partitions& PartitionIndex::Of(BrokerId broker) const {
  static const auto* const kNone = new Partitions;
  const auto found = partitions_.find(broker);
  return found == partitions_.end() ? *kNone : found->second;
}

void PartitionIndex::Add(const TopicPartition& name, const cluster::PartitionInfo& partition) {
  for (const BrokerId broker : partition.replicas) partitions_[broker].insert(name);
  if (!partition.state.has_value()) return;
  for (const BrokerId broker : partition.state->isr) {
    if (!Contains(partition.replicas, broker)) partitions_[broker].insert(name);
  }
}

}  // namespace synod::broker::controller
