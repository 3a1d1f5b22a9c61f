// The name of one partition.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace synod::kafka {

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
};

}  // namespace synod::kafka
