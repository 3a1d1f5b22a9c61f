// Asks the ensemble whether this broker still leads some partitions (B18). The cluster image cannot tell: it may be
// behind while the session is held.
#pragma once

#include <map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/model/ids.h"

namespace synod::broker::handlers {

using LedEpochs = std::map<TopicPartition, LeaderEpoch>;

// `done` gets the partitions that this broker led at some time after the call, or none if the ensemble does not answer
// within a second. It runs once, on the loop, and never inside the call.
void CheckLeaders(const DataParts& parts, std::vector<TopicPartition> partitions,
                  absl::AnyInvocable<void(const LedEpochs&)> done);

}  // namespace synod::broker::handlers
