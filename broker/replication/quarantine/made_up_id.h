// The topic id of a log that has none of its own in quarantine. No other broker makes up the same one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/model/ids.h"
#include "coordinator/base/crc32c.h"

namespace synod::broker::replication {

inline TopicId MadeUpId(int64_t time_ms, const std::string& topic, BrokerId broker) {
  const uint64_t halves[] = {static_cast<uint64_t>(time_ms),
                             uint64_t{Crc32c(topic)} << 32 | static_cast<uint32_t>(broker.value())};
  TopicId id;
  for (size_t i = 0; i < id.bytes.size(); ++i) id.bytes[i] = static_cast<uint8_t>(halves[i / 8] >> (56 - 8 * (i % 8)));
  return id;
}

inline bool IsMadeUp(TopicId id, const std::string& topic, BrokerId broker) {
  for (size_t i = 0; i < sizeof(int64_t); ++i) id.bytes[i] = 0;
  return id == MadeUpId(0, topic, broker);
}

}  // namespace synod::broker::replication
