// The latency histogram behind the metrics of both servers.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace synod {

// A plain value with power-of-two buckets: cheap to add to and to copy.
struct LatencyStats {
  static constexpr size_t kBuckets = 25;

  // Bucket i counts the samples below this bound that no earlier bucket counts. The last bucket has no bound.
  static constexpr uint64_t UpperBoundUs(size_t bucket) { return uint64_t{1} << bucket; }

  void Add(absl::Duration latency) {
    const auto us = static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Microseconds(latency), 0));
    min_us = count == 0 ? us : std::min(min_us, us);
    max_us = std::max(max_us, us);
    ++count;
    sum_us += us;
    ++buckets[std::min<size_t>(static_cast<size_t>(std::bit_width(us)), kBuckets - 1)];
  }

  uint64_t count = 0;
  uint64_t sum_us = 0;
  uint64_t min_us = 0;  // 0 while count is 0
  uint64_t max_us = 0;
  std::array<uint64_t, kBuckets> buckets{};
};

}  // namespace synod
