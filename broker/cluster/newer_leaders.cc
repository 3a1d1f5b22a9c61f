#include "broker/cluster/newer_leaders.h"

#include <iterator>

#include "broker/cluster/maps.h"

namespace synod::broker::cluster {

bool NewerLeaders::IsNewer(const Key& key, const Leader& leader) const {
  const TopicInfo* const topic = image_->topic(key.first, nullptr);
  if (topic == nullptr || key.second < 0 || key.second >= std::ssize(topic->partitions)) return false;
  const std::optional<PartitionState>& state = topic->partitions[key.second].state;
  return state.has_value() && leader.epoch > state->leader_epoch;
}

bool NewerLeaders::Add(const TopicId& topic, int32_t partition, Leader leader) {
  const Key key{topic, partition};
  const Leader* const known = Find(partitions_, key);
  if (!IsNewer(key, leader) || (known != nullptr && known->epoch >= leader.epoch)) return false;
  partitions_[key] = std::move(leader);
  return true;
}

bool NewerLeaders::AddSlot(int32_t slot, BrokerId broker, int32_t epoch) {
  const Owner* const known = Find(slots_, slot);
  if (slot < 0 || slot >= kGroupSlots || epoch <= (known != nullptr ? known->epoch : image_->group_slot(slot).epoch))
    return false;
  slots_[slot] = {broker, epoch};
  return true;
}

void NewerLeaders::DropOutdated() {
  const bool all = history_ != image_->history().id;
  history_ = image_->history().id;
  std::erase_if(partitions_, [&](const auto& entry) { return all || !IsNewer(entry.first, entry.second); });
  std::erase_if(slots_,
                [&](const auto& entry) { return all || entry.second.epoch <= image_->group_slot(entry.first).epoch; });
}

const NewerLeaders::Leader* NewerLeaders::Of(const TopicPartition& name) const {
  const TopicInfo* const topic = partitions_.empty() ? nullptr : image_->topic(name.topic);
  return topic == nullptr ? nullptr : Find(partitions_, Key(topic->id, name.partition));
}

const BrokerInfo* NewerLeaders::OwnerOfSlot(int32_t slot) const {
  const Owner* const owner = Find(slots_, slot);
  return owner == nullptr ? nullptr : image_->broker(owner->broker);
}

}  // namespace synod::broker::cluster
