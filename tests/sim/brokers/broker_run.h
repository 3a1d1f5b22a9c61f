// One simulated life of a cluster: brokers on an ensemble, producers, consumer groups and an administrator, while
// faults strike; then the faults stop, and everything must come right again.
//
// A run checks:
// - After every task of a broker's loop: Node::CheckInvariants, and durability_checker.h, rejoin_checker.h and
//   truncation_checker.h.
// - At every transaction of the ensemble, and once the faults have ended: cluster_judge.h.
// - At every response: a record that a consumer has read never changes (record_truth.h).
// - Throughout: groups/checker.h, shares/checker.h, transactions/workload.h, trimmed_topic.h and loss_checker.h. No log
//   directory goes offline without an injected fault.
// - Within a simulated minute after the faults end: the group has consumed everything, every directory is online, every
//   move has ended, and each replica is in exactly one directory.
//
// In about a fifth of the seeds a minority of the machines is lost, during the faults or in an outage after them
// (cluster_outage.h). In half of them it never returns, and the checks above then apply to the partitions that must
// serve.
//
// If the last copy of a partition is corrupt, that must be in the list of losses. The simulated operator then removes
// it as docs/disks.md says, and the run gets another minute. That must lose no acknowledged record either.
#pragma once

#include "tests/sim/sim_run.h"

namespace synod::sim {

// Deterministic: the same options give the same result and trace. Some seeds are runs of loss_run.h instead.
RunResult RunBrokers(const RunOptions& options);
// The same, but the brokers cannot tell that the ensemble was restored. Such runs show what K10 to K13 prevent.
RunResult RunBrokersWithHiddenRestores(const RunOptions& options);
// As RunBrokers, while a second cluster copies the first through a link.
RunResult RunLinkedClusters(const RunOptions& options);

}  // namespace synod::sim
