#include "broker/replication/leader_changes.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kLeaderPollInterval = absl::Milliseconds(500);
constexpr absl::Duration kLeaderPollTimeout = absl::Seconds(5);

}  // namespace

protocol::ListLeaderChangesResponse ListLeaderChanges(const cluster::ClusterImage& image,
                                                      const protocol::ListLeaderChangesRequest& request) {
  protocol::ListLeaderChangesResponse response;
  if (request.cluster_id != image.cluster_id() || request.history != image.history().id) return response;
  response.zxid = image.zxid();
  if (response.zxid <= request.after_zxid) return response;
  for (const auto& [topic_name, topic] : image.topics()) {
    for (TopicPartition name{topic_name, 0}; name.partition < std::ssize(topic.partitions); ++name.partition) {
      const std::optional<cluster::PartitionState>& state = topic.partitions[name.partition].state;
      if (!state.has_value() || state->leader == kNoBroker ||
          image.mzxid(cluster::PartitionStatePath(name)) <= request.after_zxid || !image.trusted(name))
        continue;
      response.partitions.push_back(
          {topic.id, name.partition, state->leader.value(), state->leader_epoch.value(), Numbers(state->isr)});
    }
  }
  for (int32_t number = 0; number < cluster::kGroupSlots; ++number) {
    const cluster::GroupSlot& slot = image.group_slot(number);
    if (image.mzxid(cluster::GroupSlotPath(number)) > request.after_zxid)
      response.slots.push_back({number, slot.broker.value(), slot.epoch});
  }
  return response;
}

void LeaderChangePoller::SetSessionHeld(bool held) {
  if (held == (polling_ == nullptr)) return;
  polling_ = held ? nullptr : std::make_unique<TaskScope>();
  zxid_ = 0;
  awaited_.clear();
  if (!held) AskLater();
}

void LeaderChangePoller::AskLater() {
  parts_.loop->PostAfter(kLeaderPollInterval, polling_->Bind([this] {
    std::vector<BrokerId> idle;
    for (const auto& [id, broker] : parts_.image->brokers()) {
      if (id != parts_.self && !awaited_.contains(id)) idle.push_back(id);
    }
    const auto next = std::ranges::upper_bound(idle, last_asked_);
    if (!idle.empty()) Ask(next == idle.end() ? idle.front() : *next);
    AskLater();
  }));
}

void LeaderChangePoller::Ask(BrokerId peer) {
  const cluster::ClusterImage& image = *parts_.image;
  const protocol::ListLeaderChangesRequest request{image.cluster_id(), image.history().id,
                                                   std::max(zxid_, image.zxid())};
  last_asked_ = peer;
  awaited_.insert(peer);
  parts_.peers->Call(peer, request, /*version=*/0, kLeaderPollTimeout,
                     polling_->Bind([this, peer, history = request.history](
                                        const absl::StatusOr<const protocol::ListLeaderChangesResponse*>& response) {
                       awaited_.erase(peer);
                       if (response.ok() && history == parts_.image->history().id) Take(**response);
                     }));
}

void LeaderChangePoller::Take(const protocol::ListLeaderChangesResponse& response) {
  zxid_ = std::max(zxid_, response.zxid);
  std::vector<TopicPartition> changed;
  for (const auto& entry : response.partitions) {
    // A broker that still leads, although in a later epoch, is all that its clients can turn to.
    if (BrokerId(entry.leader) == parts_.self) continue;
    cluster::NewerLeaders::Leader leader{BrokerId(entry.leader), LeaderEpoch(entry.leader_epoch), {}};
    for (const int32_t id : entry.isr) leader.isr.emplace_back(id);
    if (!parts_.newer->Add(entry.topic_id, entry.partition, std::move(leader))) continue;
    changed.push_back({"", entry.partition});
    parts_.image->topic(entry.topic_id, &changed.back().topic);
  }
  size_t slots = 0;
  for (const auto& slot : response.slots)
    slots += parts_.newer->AddSlot(slot.slot, BrokerId(slot.broker), slot.epoch) ? 1 : 0;
  if (changed.empty() && slots == 0) return;
  SLOG_WARN_LIMITED(
      "this broker has lost the ensemble, and the other brokers know newer leaders of {} partitions and {} slots; "
      "sending clients there",
      changed.size(), slots);
  parts_.on_news(changed);
}

}  // namespace synod::broker::replication
