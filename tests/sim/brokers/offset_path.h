// Where the simulator's checks expect a committed offset.
#pragma once

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/ids.h"

namespace synod::sim {

inline std::string GroupOffsetPath(std::string_view group, const broker::TopicPartition& partition) {
  return absl::StrCat(broker::cluster::GroupOffsetsPath(group, partition.topic), "/", partition.partition);
}

}  // namespace synod::sim
