// Backs the ensemble in memory up and restores it under the brokers, as K5 to K7 describe (K14), or rolls it back
// as a snapshot of its machine would (K15).
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "coordinator/base/random.h"
#include "tests/sim/brokers/cluster_judge.h"
#include "tests/sim/brokers/ensemble.h"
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
  // Puts the last backup back as it was, with its zxids and versions. False, and nothing happens: a broker's disks know
  // nothing newer than the backup, which is a documented limit of the detection.
  bool RollBack(const ClusterJudge::Brokers& brokers, Calendar* calendar, Random* random);
  // When all has settled. Empty: the brokers have begun and reported one history after a rollback, and none otherwise.
  std::string WrongRollbackReports() const;
  // As `synod topic recover --without` for every broker whose log the topic's recovery takes for lost, provided that
  // `expected` is true of all the partitions that wait for it.
  void GiveUpOnLostLogs(const std::string& topic, const std::function<bool(int32_t)>& expected);
  bool HasGivenUp(const std::string& topic) const { return given_up_.contains(topic); }

 private:
  int64_t NextDay();
  void Install(MemoryTree tree);

  MemoryEnsemble* const ensemble_;
  ClusterJudge* const judge_;
  RunCounts* const counts_;
  const bool hidden_;
  EnsembleBelow::Observer observer_;
  MemoryTree backup_;
  bool backup_used_ = false;
  int64_t days_ = 0;
  int32_t installed_version_ = 0;   // of /cluster/id in the last tree that was put back
  int64_t rolled_back_ms_ = 0;      // the date if that was a rollback
  std::set<std::string> given_up_;  // topics
};

}  // namespace synod::sim
