// Finds where the logs of some partitions begin and end, for the lag of groups.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/functional/any_invocable.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/peer_client.h"

namespace synod::broker::handlers {

// nullopt: the leader did not tell.
struct LogBounds {
  std::optional<int64_t> start_offset;
  std::optional<int64_t> end_offset;  // the high watermark
  int64_t trailing_markers = 0;       // transaction markers just below it
};
using LogBoundsMap = std::map<TopicPartition, LogBounds>;

// Asks the leaders, for a second at most. `done` gets an entry for every partition, perhaps inside this call.
void AskLogBounds(const DataParts& parts, protocol::PeerClient* peers, const std::set<TopicPartition>& partitions,
                  absl::AnyInvocable<void(const LogBoundsMap&)> done);

}  // namespace synod::broker::handlers
