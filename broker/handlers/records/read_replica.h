// Which replica serves a consumer that names its rack (KIP-392).
//
// The leader sends it to an in-sync follower in that rack. A follower that cannot serve it sends it back the same way,
// as the preferred read replica. An error would not do: librdkafka stays with the follower after
// NOT_LEADER_OR_FOLLOWER, and only a leader may say OFFSET_OUT_OF_RANGE (B18).
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/handlers/records/data_parts.h"

namespace synod::broker::handlers {

// The follower to which the leader of `partition` sends a consumer. kNoBroker: the leader serves it.
BrokerId FollowerInRack(const DataParts& parts, const replication::Partition& partition, std::string_view rack,
                        std::string_view listener, int64_t offset);

// Whether this broker, a follower of `partition`, can serve a consumer at `offset` now.
bool FollowerCanServe(const DataParts& parts, const replication::Partition& partition, int64_t offset);

}  // namespace synod::broker::handlers
