// The overview of an ensemble: its health, its totals and a row for each server. Pure.
#pragma once

#include <cstdint>

#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// From the answers to a state query, which must include that of `self`.
v1::OverviewReply OverviewOf(uint32_t self, const Answers& answers);

}  // namespace synod::inspect
