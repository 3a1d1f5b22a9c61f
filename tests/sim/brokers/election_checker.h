// Follows what the leaders commit, and compares each new leader's log with it. An election may lose committed records
// only as far as availability_model.h allows, and without an operator only after it has waited for absent replicas.
// That model reads the stored ISR, so a record that a client was told of is given up only if the faults explain it too.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/brokers/cluster_facts.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

// For runs without restores and deleted topics. Violations fail the run, and allowed losses go to RecordTruth::GiveUp.
class ElectionChecker {
 public:
  struct Lost {
    int64_t from = 0;
    bool forced = false;                          // only an unclean election may lose so much
    bool emptied = false;                         // every replica has lost its log
    bool outdated = false;                        // it has an old disk that it must recognize
    std::map<broker::BrokerId, int64_t> holders;  // untampered brokers that had some of the records, with their ends
  };

  // `facts` must outlive it.
  ElectionChecker(const RunParts& parts, const ClusterFacts* facts);

  // Call after every event.
  void Look();
  // The last loss of each partition.
  const std::map<broker::TopicPartition, Lost>& lost() const { return lost_; }

 private:
  struct History {
    std::vector<broker::LeaderEpoch> committed;  // by offset
    std::map<broker::BrokerId, int64_t> held;    // how much of it each replica has synced
    broker::LeaderEpoch elected = broker::kNoEpoch;
    broker::LeaderEpoch judged = broker::kNoEpoch;
    int64_t keeps = 0;  // the leader of `elected` must have so much
    int64_t keeps_unforced = 0;
    bool emptied = false;
    bool unused = false;  // in the last state, as after every replica has marked itself as missing (B10)
  };
  void SeeElection(const broker::TopicPartition& partition, const StateJudge::PartitionState& state);
  void JudgeLeader(const broker::replication::Partition& leader, History* history);

  const RunParts parts_;
  const ClusterFacts& facts_;
  std::map<broker::TopicPartition, History> histories_;
  std::map<broker::TopicPartition, Lost> lost_;
};

}  // namespace synod::sim
