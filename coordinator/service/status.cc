#include "coordinator/service/status.h"

#include <algorithm>
#include <bit>

namespace synod::service {

void LatencyStats::Add(absl::Duration d) {
  uint64_t us = static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Microseconds(d), 0));
  min_us = count == 0 ? us : std::min(min_us, us);
  max_us = std::max(max_us, us);
  ++count;
  sum_us += us;
  ++buckets[std::min<size_t>(static_cast<size_t>(std::bit_width(us)), kBuckets - 1)];
}

}  // namespace synod::service
