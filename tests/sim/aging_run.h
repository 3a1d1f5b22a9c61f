// A quiet ensemble in which a TTL znode and two containers age while leaders change, servers restart or get a snapshot,
// and wall clocks jump (L5). The run checks:
// - No znode is deleted before its time.
// - Each is deleted once the ensemble has had a leader for its time, and a few seconds for each change of leader.
// - Afterwards, the ensemble logs nothing.
#pragma once

#include "tests/sim/sim_run.h"

namespace synod::sim {

// Uses the seed of the options.
RunResult RunAging(const RunOptions& options);

}  // namespace synod::sim
