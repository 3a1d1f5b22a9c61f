// A batch without records that stands for records which a log lacks (B45). It lets the log go on after them with the
// right offsets and leader epochs. Its offsets are damage, so no consumer ever receives it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/model/ids.h"
#include "broker/model/record_batch.h"

namespace synod::broker::log {

// No client can write a batch without records, and none uses this id.
inline constexpr int64_t kPlaceholderProducerId = -2;

inline bool IsPlaceholder(const BatchHeader& batch) {
  return batch.record_count == 0 && batch.producer_id == kPlaceholderProducerId;
}

// For the offsets [from, to), or for the first 2^31 of them.
inline std::string EncodePlaceholder(int64_t from, int64_t to, LeaderEpoch epoch) {
  return EncodeBatch({.base_offset = from,
                      .leader_epoch = epoch.value(),
                      .last_offset_delta = static_cast<int32_t>(std::min<int64_t>(to - from - 1, INT32_MAX)),
                      .producer_id = kPlaceholderProducerId},
                     "");
}

}  // namespace synod::broker::log
