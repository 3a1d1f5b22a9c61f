#include "tests/sim/brokers/rejoin_checker.h"

namespace synod::sim {

using broker::replication::Partition;

void RejoinChecker::OnLost(const broker::TopicId& topic, int32_t index, const broker::cluster::PartitionState& state) {
  lost_[{topic, index}] = InSyncAs(state);
}

std::string RejoinChecker::Check(broker::replication::Replicas* replicas, const broker::cluster::ClusterImage& image,
                                 const std::string& log_dir_id) {
  std::string wrong;
  replicas->ForEach([&](const Partition* partition) {
    const broker::TopicPartition& name = partition->name();
    if (partition->role() == Partition::Role::kLeader &&
        partition->epoch() == replicas->offline().LastClosed(name, partition->topic_id()).epoch)
      wrong = name.ToString() + " leads in the epoch in which a failure closed its log (B23)";
    const auto lost = lost_.extract({partition->topic_id(), name.partition});
    if (lost.empty() || lost.mapped().log_dir_id != log_dir_id || partition->log()->end_offset() > 0) return;
    const broker::cluster::PartitionInfo* const info = image.partition(name);
    if (info != nullptr && info->state.has_value() && InSyncAs(*info->state) == lost.mapped())
      wrong = name.ToString() + " was created again while its lost directory counts as in sync (B10)";
  });
  return wrong;
}

broker::Registration RejoinChecker::InSyncAs(const broker::cluster::PartitionState& state) const {
  const auto found = state.registrations.find(id_);
  return !state.unused && Contains(state.isr, id_) && found != state.registrations.end() ? found->second
                                                                                         : broker::Registration();
}

}  // namespace synod::sim
