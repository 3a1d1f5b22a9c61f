// One simulated life of a cluster: brokers on an ensemble, producers, consumer groups and an administrator, while
// faults strike; then the faults stop, and everything must come right again.
#pragma once

#include "tests/sim/sim_run.h"

namespace synod::sim {

// Deterministic: the same options give the same result and trace.
RunResult RunBrokers(const RunOptions& options);
// The same, but the brokers cannot tell that the ensemble was restored. Such runs show what K10 to K13 prevent.
RunResult RunBrokersWithHiddenRestores(const RunOptions& options);
// As RunBrokers, while a second cluster copies the first through a link.
RunResult RunLinkedClusters(const RunOptions& options);

}  // namespace synod::sim
