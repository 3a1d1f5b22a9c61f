#include "tests/sim/brokers/topic_removals.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "broker/cluster/kept_offsets.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/offset_path.h"

namespace synod::sim {
namespace {

namespace cluster = broker::cluster;

constexpr absl::Duration kRemovalCommitTimeout = absl::Seconds(10);
constexpr absl::Duration kRemovalTimeout = absl::Seconds(60);

}  // namespace

TopicRemovals::TopicRemovals(const RunParts& parts, Random* random)
    : parts_(parts), loop_(*parts.loop), brokers_(*parts.brokers), random_(*random) {
  parts.below->Observe([this](const std::vector<cluster::ZnodeChange>& changes) { BackUp(changes); });
}

void TopicRemovals::BackUp(const std::vector<cluster::ZnodeChange>& changes) {
  for (const cluster::ZnodeChange& change : changes) {
    if (change.data.has_value() && cluster::ParseImagePath(change.path).name == kRemovedTopic)
      backup_[change.path] = *change.data;
  }
}

// Through the session of a broker, which a disk fault that was set earlier may still end.
void TopicRemovals::CommitAsOperator(const std::vector<cluster::Write>& writes, const std::function<bool()>& done) {
  for (int attempt = 0; attempt < 5 && loop_.ok() && !done(); ++attempt) {
    if (EnsembleSession* session = brokers_.front()->session())
      session->store()->Commit(writes, [](const cluster::WriteOutcome&) {});
    loop_.StepUntil(kRemovalCommitTimeout, done);
  }
}

void TopicRemovals::RemoveAndRestoreZnodes() {
  for (const auto& broker : brokers_) broker->RememberHeld();
  const std::string path = cluster::TopicPath(kRemovedTopic);
  const std::string offset_path = GroupOffsetPath("readers", {kRemovedTopic, 0});
  const bool has_offset = parts_.below->Get(offset_path).has_value();
  size_t replicas = 0;
  const cluster::TopicInfo topic = *cluster::DecodeTopic(backup_.at(path));
  for (const cluster::PartitionInfo& partition : topic.partitions) replicas += partition.replicas.size();
  SimBroker& restarted = *brokers_[1 + random_.Below(brokers_.size() - 1)];
  loop_.Say(absl::StrCat("the znodes of ", kRemovedTopic, " are removed, and broker ", restarted.id(), " restarts"));
  if (random_.OneIn(2)) restarted.Crash(CrashKind::kAny);
  CommitAsOperator({cluster::Write::DeleteTree(path)}, [&] { return !parts_.below->Get(path).has_value(); });
  restarted.Crash(CrashKind::kAny);
  restarted.Start();
  loop_.StepUntil(kRemovalTimeout, [&] { return parts_.judge->Quarantined() == replicas; });
  if (parts_.judge->Quarantined() != replicas)
    return loop_.Fail("replicas whose znodes were removed are not in quarantine (B9)");
  (*parts_.counts)["replicas quarantined"] += replicas;
  std::vector<cluster::Write> writes;
  for (const auto& [znode, data] : backup_) {
    writes.push_back(cluster::Write::Put(znode, data));
    writes.back().make_parents = true;
    if (auto state = cluster::DecodePartitionState(data, 0); state.ok()) {
      state->leader_epoch = state->leader_epoch + 1;
      writes.back().data = cluster::EncodePartitionState(*state);
    }
  }
  const auto back = [&] {
    return parts_.below->Get(path).has_value() && parts_.judge->Unsettled().empty() && parts_.judge->Damaged().empty();
  };
  CommitAsOperator(writes, [&] { return parts_.below->Get(path).has_value(); });
  loop_.StepUntil(kRemovalTimeout, back);
  if (!back()) return loop_.Fail("the topic does not return from quarantine (B9): " + parts_.judge->Unsettled());
  if (has_offset && !parts_.below->Get(offset_path).has_value())
    return loop_.Fail("offsets went with the topic's znodes (B9)");
  parts_.judge->JudgeLogs();
}

void TopicRemovals::DeleteAndRelabel() {
  const std::string path = cluster::TopicPath(kRemovedTopic);
  const cluster::TopicInfo topic = *cluster::DecodeTopic(parts_.below->Get(path)->data);
  cluster::Tombstone tombstone{kRemovedTopic, INT64_MAX / 2, cluster::KeptTopic{INT64_MAX, 1}};
  const auto store = [&](std::vector<cluster::Write> writes) {
    const cluster::Write write = {.kind = cluster::Write::Kind::kPut,
                                  .path = cluster::TombstonePath(topic.id),
                                  .data = cluster::EncodeTombstone(tombstone),
                                  .make_parents = true};
    writes.push_back(write);
    CommitAsOperator(
        writes, [&] { return parts_.below->Get(write.path) && parts_.below->Get(write.path)->data == write.data; });
  };
  const std::string offset_path = GroupOffsetPath("readers", {kRemovedTopic, 0});
  const auto committed = parts_.below->Get(offset_path);
  store({cluster::Write::DeleteTree(path)});
  if (random_.OneIn(2)) {  // perhaps the group's coordinator, while it moves the offsets
    SimBroker& crashed = *brokers_[1 + random_.Below(brokers_.size() - 1)];
    crashed.Crash(CrashKind::kAny);
    crashed.Start();
  }
  loop_.StepUntil(absl::Seconds(1), nullptr);
  tombstone.kept->new_id = broker::TopicId{{1}};
  tombstone.kept->new_name = "undeleted";
  store({});
  SimBroker& restarted = *brokers_[random_.Below(brokers_.size())];
  restarted.Crash(CrashKind::kAny);
  restarted.Start();
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
    for (const broker::BrokerId id : topic.partitions[i].replicas) {
      const auto kept = [&] {
        return brokers_[id.value() - 1]->HeldEnd(broker::TopicId{{1}}, i) >=
               parts_.truth->acknowledged_end({kRemovedTopic, i});
      };
      if (!kept()) loop_.StepUntil(kRemovalTimeout, kept);
      if (!kept()) return loop_.Fail("a replica of a deleted topic has not kept its records (B30)");
      ++(*parts_.counts)["replicas undeleted"];
    }
  }
  if (!committed.has_value()) return;
  const auto moved = [&] { return !parts_.below->Get(offset_path).has_value(); };
  if (!moved()) loop_.StepUntil(kRemovalTimeout, moved);
  const auto node = parts_.below->Get(cluster::KeptGroupOffsetsPath(topic.id, "readers"));
  auto offsets = cluster::DecodeKeptOffsets(node.has_value() ? node->data : "");
  if (!offsets.ok() || absl::StrCat((*offsets)[0].offset) != committed->data)
    return loop_.Fail("the offsets of a deleted topic were not kept (B35)");
  ++(*parts_.counts)["offsets kept"];
}

}  // namespace synod::sim
