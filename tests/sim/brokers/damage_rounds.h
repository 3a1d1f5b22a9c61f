// Damage in several replicas of a partition at once (B44 to B46).
#pragma once

#include <vector>

#include "broker/model/ids.h"
#include "tests/sim/brokers/loss_checker.h"
#include "tests/sim/brokers/run_parts.h"
#include "tests/sim/world.h"

namespace synod::sim {

// As an operator does who finds them in the list of losses. False: there is none.
bool AcceptListedGaps(const RunParts& parts, const LossChecker& losses);

// The rounds need a cluster without other faults, in which every replica is in sync and intact.
class DamageRounds {
 public:
  DamageRounds(const RunParts& parts, LossChecker* losses)
      : parts_(parts), losses_(*losses), random_(parts.world->random().Fork()) {}

  // Every committed record keeps an intact copy, and a compacted partition keeps an intact replica. The scrubbers must
  // then find all of it while clients go on and replicas move between log directories.
  void DamageAllReplicas(const std::vector<broker::TopicPartition>& partitions);
  // One batch is damaged in all replicas, and one of them is lost. The loss must be listed, and the new replica must
  // join the ISR. After the operator has accepted the gap, every replica must have all other committed records, no
  // aborted one and no open transaction. Nobody may write to the partition meanwhile.
  void LoseBatchEverywhere(const broker::TopicPartition& partition);

 private:
  void KillAll();
  void StartAll();
  void Damage(const broker::TopicPartition& partition, int64_t end);
  // Returns when the scrubbers have read all replicas.
  void Verify(const std::vector<broker::TopicPartition>& partitions);
  bool AwaitRepairs(const std::vector<broker::TopicPartition>& partitions);

  const RunParts parts_;
  LossChecker& losses_;
  Random random_;
};

}  // namespace synod::sim
