#include "broker/cluster/offsets_topic.h"

#include <vector>

#include "broker/cluster/features.h"

namespace synod::broker::cluster {

const TopicInfo& OffsetsTopic() {
  static const TopicInfo* const topic =
      new TopicInfo{.id = {{'c', 'o', 'n', 's', 'u', 'm', 'e', 'r', '_', 'o', 'f', 'f', 's', 'e', 't', 's'}},
                    .partitions = std::vector<PartitionInfo>(kGroupSlots)};
  return *topic;
}

TopicInfo OffsetsTopicWithLeaders(const ClusterImage& image) {
  TopicInfo topic = OffsetsTopic();
  for (int32_t i = 0; i < kGroupSlots; ++i) {
    const GroupSlot& slot = image.group_slot(i);
    if (slot.broker == kNoBroker) continue;
    topic.partitions[i].replicas = {slot.broker};
    // The topic is never truncated. Without a leader epoch, clients do not check for that.
    topic.partitions[i].state = PartitionState{.leader = slot.broker,
                                               .leader_epoch = kNoEpoch,
                                               .isr = {slot.broker},
                                               .registrations = {{slot.broker, slot.registration}}};
  }
  return topic;
}

bool ServesOffsetsTopic(const ClusterImage& image) {
  return IsInForce(image, kConsumerGroupsFeature) && image.topic(std::string(kOffsetsTopic)) == nullptr;
}

const TopicInfo* ReadableTopic(const ClusterImage& image, const std::string& name) {
  return name == kOffsetsTopic && ServesOffsetsTopic(image) ? &OffsetsTopic() : image.topic(name);
}

const TopicInfo* ReadableTopic(const ClusterImage& image, const TopicId& id, std::string* name) {
  if (id != OffsetsTopic().id || !ServesOffsetsTopic(image)) return image.topic(id, name);
  if (name != nullptr) *name = kOffsetsTopic;
  return &OffsetsTopic();
}

}  // namespace synod::broker::cluster
