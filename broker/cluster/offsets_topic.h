// What clients are told about __consumer_offsets. It has no znodes and no replicas, so it is not among the image's
// topics. broker/offsets_topic serves its records.
#pragma once

#include <string>
#include <string_view>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::cluster {

inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";

// Its id, which is the same in every cluster, and one partition for each slot, without replicas or state.
const TopicInfo& OffsetsTopic();
// The same with each slot's owner as leader and only replica.
TopicInfo OffsetsTopicWithLeaders(const ClusterImage& image);

// False while a broker of an older release may own a slot, or if a user has created a topic of that name.
bool ServesOffsetsTopic(const ClusterImage& image);

// As ClusterImage::topic, but they also find OffsetsTopic() while it is served.
const TopicInfo* ReadableTopic(const ClusterImage& image, const std::string& name);
const TopicInfo* ReadableTopic(const ClusterImage& image, const TopicId& id, std::string* name);

}  // namespace synod::broker::cluster
