// The overview of an ensemble, with one sentence on its health and what to do. Pure.
#pragma once

#include <cstdint>

#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// From the answers to a state query, which must include that of `self`. The health names the worst problem. Its level
// is `critical` if some or all writes are refused, and `warning` if something else needs attention.
v1::OverviewReply OverviewOf(uint32_t self, const Answers& answers);

}  // namespace synod::inspect
