// Reads of old records wait for the disk beside the loop, and everybody else is served meanwhile.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "broker/handlers/records/data_parts.h"

namespace synod::broker::handlers {

// After the log said Unavailable: loads what it missed and runs `then` on the loop, where it is worth asking again. A
// search may miss something many times; `round` counts them, from 0, and each loads twice as much ahead.
inline void LoadMissing(const DataParts& parts, const replication::Partition& partition, int round,
                        absl::AnyInvocable<void()> then) {
  const size_t ahead = size_t{1 << 20} << std::min(round, 8);
  partition.directory()->volume().reads->Post(
      [load = partition.log()->LoadMissing(ahead), loop = parts.loop, then = std::move(then)]() mutable {
        load();
        loop->Post(std::move(then));
      });
}

}  // namespace synod::broker::handlers
