// A cluster whose network has cuts that last, and no other fault (B48 to B52).
//
// One pair of brokers is cut, or one direction, or one broker from all, or any set of links, at once or in two steps. A
// broker may also lose the ensemble. While the cuts last:
// - Every partition takes writes if two of its replicas reach each other and the ensemble.
// - Consumers read those writes, and commit their offsets.
// - If a broker reaches all others, only such brokers coordinate transactions, once the cut is reported.
// - No leadership moves any more once that is so, although preferred leaders are elected every three seconds.
// - The brokers' reports name only links that are cut.
// The cuts end only for the final comparison of the logs.
#pragma once

#include <cstdint>

#include "tests/sim/sim_run.h"

namespace synod::sim {

// The seeds that leave this remainder get such a run after their own.
inline constexpr uint64_t kCutSeedStride = 6, kCutSeedRemainder = 1;

RunResult RunWithCuts(const RunOptions& options);

}  // namespace synod::sim
