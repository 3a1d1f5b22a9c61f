#include "broker/handlers/records/produce_start.h"

namespace synod::broker::handlers {

bool ProducerStarts::Admit(const replication::Partition& partition, const BatchHeader& batch) {
  if (batch.producer_id < 0) return true;
  const Key key{partition.topic_id(), partition.name().partition, batch.producer_id};
  const bool certain = batch.base_sequence == 0 || partition.log()->KnowsProducer(batch.producer_id);
  const auto found = starts_.find(key);
  if (found != starts_.end() && found->second.leader_epoch == partition.epoch() &&
      found->second.producer_epoch == batch.producer_epoch) {
    // Sequences wrap, so the nearer direction decides which one is lower.
    const int32_t ahead = AdvanceSequence(batch.base_sequence, -found->second.sequence);
    if (ahead <= INT32_MAX / 2) return ahead == 0;
    found->second.sequence = batch.base_sequence;
    return certain;
  }
  if (certain) return true;
  if (starts_.size() >= kStartsMax) starts_.erase(starts_.begin());
  starts_[key] = {partition.epoch(), batch.producer_epoch, batch.base_sequence};
  return false;
}

void ProducerStarts::Appended(const replication::Partition& partition, const BatchHeader& batch) {
  if (!starts_.empty()) starts_.erase({partition.topic_id(), partition.name().partition, batch.producer_id});
}

}  // namespace synod::broker::handlers
