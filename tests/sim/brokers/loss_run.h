// A short broker simulation with faults that the guarantees do not cover. It has producers, and in some seeds a share
// group (shares/workload.h). The other workloads of broker_run.h cannot go on after a loss.
//
// All machines stop under load (cluster_outage.h), sometimes while a follower lags or just after a DeleteRecords was
// answered. One broker's disks may then be emptied, put back to an earlier copy, or get a flipped bit in a batch header
// of each log. A minority of the machines returns late or never. One topic allows unclean elections. Partitions that
// still wait get one from the operator, by ElectLeaders or as by `synod topic recover --without`.
//
// A run checks:
// - Partitions take writes within two session timeouts plus ten seconds, whenever availability_model.h says so.
// - Elections lose no more than that model allows (election_checker.h), and nothing else is lost (cluster_judge.h).
// - A forced election that loses records is in the list of losses, as acknowledged exactly if the operator asked for
// it.
// - So is a sole replica that starts again without its log, or with an old one.
// - A broker that returns with lost records sets them aside, and the list names the partition.
// - No other loss is reported (loss_checker.h).
// - A rolling restart at the end loses no record that was acknowledged with acks=1.
#pragma once

#include <cstdint>

#include "tests/sim/sim_run.h"

namespace synod::sim {

// RunBrokers and RunLinkedClusters give the multiples of this number to RunWithLosses.
inline constexpr uint64_t kLossSeedStride = 11;

// Deterministic: the same options give the same result and trace. `linked`: a second cluster copies this one, and must
// report each partition in which it has records that were lost here.
RunResult RunWithLosses(const RunOptions& options, bool linked = false);

}  // namespace synod::sim
