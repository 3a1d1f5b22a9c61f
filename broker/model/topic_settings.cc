#include "broker/model/topic_settings.h"

#include <algorithm>

#include "coordinator/base/crc32c.h"

namespace synod::broker {

int64_t TopicSettings::SegmentAgeMax(std::string_view partition, int64_t base_offset) const {
  int64_t age = segment_ms;
  if (const int64_t range = std::min(segment_jitter_ms, segment_ms); range > 0)
    age -= Crc32c(partition, static_cast<uint32_t>(base_offset)) % range;
  return compact ? std::min(age, max_compaction_lag_ms) : age;
}

}  // namespace synod::broker
