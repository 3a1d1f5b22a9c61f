// An ensemble in which one machine is put back to an old image of its disks (K8, D15).
//
// Some servers stop, and the others go on writing. Then the holders of those writes stop or are cut off, one machine is
// put back, and it forms a majority with the servers that lag. The holders return at once, or after a second history
// was written: short or long, in lower, equal or higher terms. The run checks:
// - The servers that are ready never have different histories.
// - No running server loses a write that it has applied, and the second history loses no acknowledged write.
// - In the end a majority serves. Every other server is fenced, also after a restart, and the leader reports it.
// - A fenced server rejoins with an empty directory.
#pragma once

#include "tests/sim/sim_run.h"

namespace synod::sim {

// Uses the seed and `verbose` of the options.
RunResult RunOldCopy(const RunOptions& options);

}  // namespace synod::sim
