// One outage of a whole cluster, judged by tests/sim/brokers/availability_model.h. No operator helps.
//
// After each phase of the restart:
// - A partition that must serve takes a write with acks=all in time. The time runs from the last start, or from the end
//   of the last dead broker's session.
// - A partition with a leader has the acknowledged records that the model demands.
// - One without a leader names a broker in /synod/recovery. In copies of the process, `--without` and an unclean
//   election must each give it the most recent log.
// When all brokers are back, every replica of a partition with a leader is in sync and equal. If a broker has returned
// with acknowledged records that were lost, a loss is recorded.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/exhaustive/outages/cluster.h"
#include "tests/exhaustive/outages/plan.h"
#include "tests/sim/brokers/availability_model.h"
#include "tests/sim/sim_run.h"

namespace synod::sim {

class OutageRun {
 public:
  explicit OutageRun(uint64_t seed) : cluster_(seed) {}

  // Forms the cluster and stops it, with writes before and during each stop. Returns the failure, if there is one.
  std::string ShutDown(const Shutdown& shutdown);
  // Once, after ShutDown. RunApart lets many restarts follow one shutdown.
  RunResult StartAgain(const Restart& restart);

 private:
  using Partition = OutageCluster::Partition;
  struct Duty {
    Partition* partition = nullptr;
    PartitionFacts facts;  // when the phase began
    Obligation obligation;
    bool served() const { return std::ssize(partition->acknowledged) > facts.acknowledged_end; }
  };
  enum class Remedy : uint8_t { kWithout, kUncleanElection };

  void RunPhase(const Restart::Phase& phase);
  void AwaitWrites(const std::vector<Duty>& duties);
  void CheckRecords(const Duty& duty, int64_t keeps);
  void CheckWaiting(const std::vector<Duty>& waiting);
  void Force(const std::vector<Duty>& waiting, Remedy remedy);
  void CheckConvergence();
  void Fail(const Partition& partition, const std::string& why);

  OutageCluster cluster_;
  std::map<int, OutageCluster::DiskCopy> old_copies_, recent_copies_;  // by broker
  bool loss_has_evidence_ = false;
  RunResult result_;
};

}  // namespace synod::sim
