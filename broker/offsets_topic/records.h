// Keys and values of __consumer_offsets, in the versions that Kafka 2.3 to 3.9 write.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/group/requests.h"
#include "broker/group/znodes.h"
#include "broker/model/ids.h"

namespace synod::broker::offsets_topic {

std::string OffsetKey(std::string_view group, const TopicPartition& partition);
// What the group's offset keys, and no other keys, begin with.
std::string OffsetKeyPrefix(std::string_view group);
std::string OffsetValue(const group::CommittedOffset& committed);

std::string GroupKey(std::string_view group);
std::string GroupValue(const group::Generation& generation, int64_t now_ms);

}  // namespace synod::broker::offsets_topic
