// The little that the broker reads of what consumers tell each other: which topics a member subscribes to. Their
// protocol is Kafka's embedded one (protocol type "consumer"): version:i16, topics:[]str, and from version 1 on user
// data and the partitions that it owns.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace synod::broker::group {

inline constexpr std::string_view kConsumerProtocolType = "consumer";

// Of a member's metadata. nullopt: not in that form.
std::optional<std::vector<std::string>> SubscribedTopics(std::string_view metadata);
// Whether the member owned a partition that its assignment lacks. In a cooperative rebalance nobody gets that partition
// until the member joins again.
bool MustRevoke(std::string_view metadata, std::string_view assignment);

}  // namespace synod::broker::group
