// The controller's side of administration, as small as the handlers' tests need it: states for new partitions,
// deletions, elections. It does at once what the real one does in batches.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/tombstone.h"

namespace synod::broker::handlers {

class SmallController {
 public:
  explicit SmallController(sim::MemoryEnsemble* ensemble) : store_(ensemble->NewClient()) {
    store_->Follow(&image_, [this](const cluster::ImageDelta&) { Work(); });
  }
  // While it is away nothing is done; then all at once.
  void SetAway(bool away) {
    away_ = away;
    Work();
  }

 private:
  void Work() {
    if (away_) return;
    for (const std::string& name : image_.deletions()) Delete(name);
    for (const auto& [name, topic] : image_.topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        if (!topic.partitions[i].state && !topic.deleting)
          Lead({name, static_cast<int32_t>(i)}, topic.partitions[i], false);
      }
    }
    Elect();
  }

  void Delete(const std::string& name) {
    const int32_t floor = image_.epoch_floor().value() + 1;
    const TopicId id = image_.topic(name) == nullptr ? TopicId{} : image_.topic(name)->id;
    store_->Commit({sim::PutTombstone(id), cluster::Write::DeleteTree(cluster::TopicPath(name)),
                    cluster::Write::DeleteTree(cluster::TopicConfigPath(name)),
                    cluster::Write::Delete(cluster::DeleteTopicPath(name)), Floor(floor)},
                   [](const cluster::WriteOutcome&) {});
  }
  static cluster::Write Floor(int32_t epoch) {
    cluster::Write write = cluster::Write::Put(std::string(cluster::kEpochFloorPath), cluster::EncodeNumber(epoch));
    write.make_parents = true;
    return write;
  }

  // The first replica that is there, of the in-sync set unless `unclean`.
  void Lead(const TopicPartition& at, const cluster::PartitionInfo& partition, bool unclean) {
    std::vector<BrokerId> candidates = partition.replicas;
    if (partition.state && !unclean) {
      std::erase_if(candidates, [&](BrokerId id) {
        return std::count(partition.state->isr.begin(), partition.state->isr.end(), id) == 0;
      });
    }
    std::erase_if(candidates, [this](BrokerId id) { return image_.broker(id) == nullptr; });
    if (candidates.empty()) return;
    cluster::PartitionState state;
    state.leader = candidates.front();
    state.leader_epoch = partition.state ? partition.state->leader_epoch + 1 : image_.epoch_floor();
    state.isr = unclean ? std::vector<BrokerId>{state.leader} : candidates;
    for (const BrokerId id : state.isr) state.registrations[id] = image_.broker(id)->registration;
    cluster::Write write = cluster::Write::Put(cluster::PartitionStatePath(at), cluster::EncodePartitionState(state));
    write.make_parents = true;
    store_->Commit({std::move(write)}, [](const cluster::WriteOutcome&) {});
  }

  void Elect() {
    const cluster::ClusterImage::Elections asked = image_.elections();
    if (asked.version == -1) return;
    for (const TopicPartition& at : asked.preferred) Lead(at, *image_.partition(at), false);
    for (const TopicPartition& at : asked.unclean) Lead(at, *image_.partition(at), true);
    store_->Commit({cluster::Write::Delete(std::string(cluster::kPreferredElectionPath), asked.version)},
                   [](const cluster::WriteOutcome&) {});
  }

  cluster::ClusterImage image_;
  std::unique_ptr<sim::MemoryEnsemble::Client> store_;
  bool away_ = false;
};

}  // namespace synod::broker::handlers
