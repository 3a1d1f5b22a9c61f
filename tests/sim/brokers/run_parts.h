// What the phases and workloads of a broker simulation share.
#pragma once

#include <cstdint>
#include <memory>

#include "tests/sim/brokers/cluster_judge.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/brokers/record_truth.h"
#include "tests/sim/brokers/run_loop.h"
#include "tests/sim/brokers/sim_broker.h"
#include "tests/sim/brokers/wire.h"
#include "tests/sim/sim_run.h"
#include "tests/sim/world.h"

namespace synod::sim {

// None is null, and all outlive their users.
struct RunParts {
  World* world;
  RunLoop* loop;
  BrokerNetwork* network;
  EnsembleBelow* below;
  ClusterJudge::Brokers* brokers;
  ClusterJudge* judge;
  RecordTruth* truth;
  RunCounts* counts;

  SimBroker& broker(broker::BrokerId id) const { return *(*brokers)[static_cast<size_t>(id.value()) - 1]; }
};

// Every other seed stands on a simulated Synod ensemble, the others on one in memory, which is faster and has worse
// manners.
std::unique_ptr<EnsembleBelow> MakeBelow(uint64_t seed, World* world);

// With short times and small limits, so that a run meets them.
broker::BrokerOptions RandomBrokerOptions(Random* random);

// Fails the run if a checker has found something.
void FailOnViolation(const RunParts& parts);

}  // namespace synod::sim
