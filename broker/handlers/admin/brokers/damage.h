// Serves an operator's requests about damaged records: VerifyReplicas (B46) and AcceptGaps (B45). Loop thread only.
#pragma once

#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

protocol::VerifyReplicasResponse VerifyReplicas(const DataParts& parts, const protocol::VerifyReplicasRequest& request);

// It answers at once. An accepted gap is listed until its filler is durable.
protocol::AcceptGapsResponse AcceptGaps(const DataParts& parts, const protocol::AcceptGapsRequest& request);

}  // namespace synod::broker::handlers
