// Backs the ensemble in memory up and restores it under the brokers, as K5 to K7 describe (K14).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "tests/sim/brokers/cluster_judge.h"
#include "tests/sim/sim_run.h"
#include "tests/support/memory_ensemble.h"

namespace synod::sim {

class Restores {
 public:
  // Creates /cluster/id. `hidden`: a restore leaves that znode as it is, so brokers cannot tell. All must outlive it.
  Restores(MemoryEnsemble* ensemble, ClusterJudge* judge, RunCounts* counts, bool hidden);

  // `observer` is given all nodes of each restored tree, before any broker sees them.
  void Observe(EnsembleBelow::Observer observer) { observer_ = std::move(observer); }
  void BackUp();
  // The last backup, each time as if a day had passed.
  void Restore();
  // As `synod topic recover --without` for every broker whose log the topic's recovery takes for lost, provided that
  // `expected` is true of all the partitions that wait for it.
  void GiveUpOnLostLogs(const std::string& topic, const std::function<bool(int32_t)>& expected);

 private:
  MemoryEnsemble* const ensemble_;
  ClusterJudge* const judge_;
  RunCounts* const counts_;
  const bool hidden_;
  EnsembleBelow::Observer observer_;
  MemoryTree backup_;
  bool backup_used_ = false;
  int64_t days_ = 0;
};

}  // namespace synod::sim
