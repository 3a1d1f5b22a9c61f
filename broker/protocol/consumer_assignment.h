// The assignment that the leader of a consumer group gives to each member.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/ids.h"
#include "broker/protocol/wire.h"

namespace synod::broker::protocol {

// Sorted. Clients write it, so it may be anything. One that is malformed or has more than `limit` partitions counts as
// empty.
inline std::vector<TopicPartition> ReadConsumerAssignment(std::string_view bytes, size_t limit) {
  constexpr size_t kMaxTopicName = 249;
  std::vector<TopicPartition> partitions;
  Reader in(bytes, /*flexible=*/false);
  in.I16();  // version
  for (int32_t topics = in.I32(); in.ok() && topics > 0; --topics) {
    const std::string topic(in.String());
    for (int32_t left = in.I32(); in.ok() && left > 0; --left) {
      if (topic.size() > kMaxTopicName || partitions.size() == limit) return {};
      partitions.push_back({topic, in.I32()});
    }
  }
  if (!in.ok()) return {};
  std::sort(partitions.begin(), partitions.end());
  return partitions;
}

}  // namespace synod::broker::protocol
