// Switches the machines of a simulation off and on in a random order, and keeps a minority of the brokers and of the
// coordinators off. The others must then serve whenever availability_model.h says so. A partition that waits instead
// must name the brokers that it waits for.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/brokers/cluster_facts.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

// Its methods advance the simulation.
class ClusterOutage {
 public:
  // `facts` must outlive it.
  ClusterOutage(const RunParts& parts, const ClusterFacts* facts);

  // Crashes a minority.
  void StopMinority();
  // By a power failure, or one by one: each broker shuts down gracefully or crashes.
  void StopAll();
  void CutPower();
  // Only the brokers. `last` stays off until StartAbsent.
  void StopGracefully(SimBroker& last);
  void StartAll(bool but_a_minority);
  // As the runbook says: one broker at a time, gracefully, and only while all replicas are in sync.
  void RestartInTurn(absl::Duration within);
  void StartAbsent();
  bool has_absent() const;

  // Fails the run unless each partition that must serve has all its running replicas in sync in time; `with_writes`:
  // and acknowledges another record. Returns whether all partitions serve, and must.
  bool AwaitProgress(absl::Duration within, bool with_writes);
  // For a run that ends while some partitions wait: checks the logs of those that must serve and have intact replicas.
  void JudgeServingLogs(absl::Duration within);
  // Those without a leader, although one of their replicas runs.
  std::vector<broker::TopicPartition> Waiting() const;
  // As the controller has stored them for `synod health`.
  std::vector<int32_t> AwaitedBrokers(const broker::TopicPartition& partition) const;

 private:
  struct Machine {
    SimBroker* broker = nullptr;  // null: a coordinator
    size_t server = 0;
  };
  std::vector<Machine> Shuffled();
  // Some brokers, and at most one coordinator.
  std::vector<Machine> TakeMinority(std::vector<Machine>* machines);
  void Stop(const Machine& machine, bool gracefully);
  void Start(const Machine& machine);
  void Pause();
  std::string WhyNotInSync(const SimBroker& restarted) const;
  bool MustServe(const broker::TopicPartition& partition) const;
  bool AllMustServe() const;
  bool AllHaveEnoughReplicas() const;

  const RunParts parts_;
  const ClusterFacts& facts_;
  Random random_;
  std::vector<Machine> absent_;
};

}  // namespace synod::sim
