#include "tests/sim/brokers/cluster_facts.h"

#include <algorithm>

#include "broker/cluster/znode_layout.h"

namespace synod::sim {

using broker::BrokerId;
using broker::cluster::ImagePath;
using broker::cluster::ZnodeChange;

ClusterFacts::ClusterFacts(const RunParts& parts) : parts_(parts) {
  parts.below->Observe([this](const std::vector<ZnodeChange>& changes) {
    for (const ZnodeChange& change : changes) See(change);
  });
}

void ClusterFacts::See(const ZnodeChange& change) {
  const ImagePath path = broker::cluster::ParseImagePath(change.path);
  if (path.kind == ImagePath::Kind::kBroker) {
    if (!change.data.has_value()) return void(registered_.erase(path.number));
    Registered& registered = registered_[path.number];
    if (registered.czxid != change.czxid) registered = {change.czxid, parts_.world->now()};
  }
  if (path.kind != ImagePath::Kind::kPartitionState) return;
  const TopicPartition partition{path.name, path.number};
  if (!change.data.has_value() || !parts_.judge->Exists(partition)) return void(partitions_.erase(partition));
  const StateJudge::PartitionState& state = parts_.judge->states().states().at(partition);
  Tracked& tracked = partitions_[partition];
  tracked.before = tracked.now;
  for (const auto& [id, registration] : state.registrations) {
    if (registration.log_dir_id == broker::cluster::kLostLogDirId) {
      tracked.now.missing.insert(id);
    } else {
      tracked.now.missing.erase(id);
    }
  }
  if (state.unused) tracked.now.counted = {};
  tracked.now.counted.OnInSyncSet(broker::Numbers(state.isr), static_cast<int>(parts_.judge->MinInSync(partition)));
  tracked.now.eligible.clear();
  for (const auto& [id, log_dir_id] : state.eligible) tracked.now.eligible.insert(id);
  const bool led = state.leader != broker::kNoBroker;
  if (tracked.led && !led) tracked.leaderless_since = parts_.world->now();
  if (tracked.led && led && tracked.epoch != state.leader_epoch) tracked.leaderless_since = absl::InfiniteDuration();
  tracked.led = led;
  tracked.epoch = state.leader_epoch;
}

std::vector<BrokerId> ClusterFacts::BrokersOf(const TopicPartition& partition) const {
  std::vector<BrokerId> ids = parts_.judge->ReplicasOf(partition);
  for (const BrokerId id : parts_.judge->states().states().at(partition).isr) {
    if (!Contains(ids, id)) ids.push_back(id);
  }
  return ids;
}

PartitionFacts ClusterFacts::Of(const TopicPartition& partition) const {
  return Gather(partition, partitions_.at(partition).now);
}

PartitionFacts ClusterFacts::BeforeLastState(const TopicPartition& partition) const {
  return Gather(partition, partitions_.at(partition).before);
}

PartitionFacts ClusterFacts::Gather(const TopicPartition& partition, const Replicas& replicas) const {
  using Disk = ReplicaFacts::Disk;
  PartitionFacts facts;
  facts.min_insync_replicas = static_cast<int>(parts_.judge->MinInSync(partition));
  facts.waits_for_absent = absent_wait_ == absl::InfiniteDuration();
  for (const BrokerId id : BrokersOf(partition)) {
    Disk disk = parts_.broker(id).tampered() ? Disk::kEmpty : Disk::kIntact;
    if (outdated_.contains(id.value())) disk = Disk::kOutdated;
    if (replicas.missing.contains(id)) disk = Disk::kEmpty;
    // Unless the brokers recognize the copy, they take it for complete, as they do with an outdated member (B31).
    const bool passes_for_complete = disk == Disk::kOutdated && HasRecentCopy(id) && replicas.eligible.contains(id);
    facts.replicas.push_back({.running = parts_.broker(id).powered(),
                              .disk = disk,
                              .in_sync = Contains(parts_.judge->states().states().at(partition).isr, id),
                              .counted = replicas.counted.contains(id.value()) || passes_for_complete});
  }
  return facts;
}

bool ClusterFacts::HasRecentCopy(BrokerId id) const {
  const auto outdated = outdated_.find(id.value());
  return outdated != outdated_.end() && outdated->second;
}

bool ClusterFacts::MayLoseAcknowledgedRecords(const TopicPartition& partition) const {
  const bool one_copy_suffices = parts_.judge->MinInSync(partition) == 1;
  return forced(partition) || std::ranges::any_of(parts_.judge->ReplicasOf(partition), [&](BrokerId id) {
           return HasRecentCopy(id) || (one_copy_suffices && parts_.broker(id).tampered());
         });
}

bool ClusterFacts::HasWaited(const TopicPartition& partition) const {
  return parts_.world->now() - partitions_.at(partition).leaderless_since >= absent_wait_;
}

absl::Duration ClusterFacts::RegisteredFor(BrokerId id) const {
  const auto registered = registered_.find(id.value());
  if (registered == registered_.end()) return absl::ZeroDuration();
  const auto own = parts_.broker(id).registration();
  return own.has_value() && own->czxid == registered->second.czxid ? parts_.world->now() - registered->second.since
                                                                   : absl::ZeroDuration();
}

}  // namespace synod::sim
