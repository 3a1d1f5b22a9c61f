// Compares the znodes of transactions with each other and with the replicas' logs, which no client can do.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/group/requests.h"
#include "tests/sim/brokers/cluster_judge.h"
#include "tests/sim/brokers/transactions/truth.h"

namespace synod::sim {

class TransactionChecker {
 public:
  using Changes = std::vector<broker::cluster::ZnodeChange>;

  // All must outlive it.
  TransactionChecker(World* world, EnsembleBelow* below, const ClusterJudge* cluster,
                     const ClusterJudge::Brokers* brokers, TransactionTruth* truth);

  // The ensemble was restored and has these nodes.
  void OnRestore(const Changes& nodes);
  // T3, for the leaders' logs and the pending offsets.
  void CheckListed();
  // T10, and the order of markers and epochs. Once the cluster is `quiet`, T2 too.
  void CheckReplica(SimBroker& broker, const broker::TopicPartition& partition, bool quiet);
  // T11. Nothing has disturbed the cluster since `healthy`.
  void CheckDeadlines(absl::Duration healthy, absl::Duration sweep);
  // A transaction that is unfinished in a znode or a leader's log; empty if there is none.
  std::string Unfinished() const;

 private:
  using Record = broker::transaction::Record;
  using Partition = broker::replication::Partition;
  struct Pending {
    std::string group;
    broker::group::TransactionKey transaction;
  };

  void See(const Changes& changes);
  Application* ApplicationAt(const std::string& path) const;
  void SeeRecord(Application* application, const Record& record);
  void SeeDecision(const Application& application, const Record& record);
  void SeeGroupZnode(const broker::cluster::ZnodeChange& change);
  void CheckFinished(const Application& application);
  // Null: no unfinished transaction of this producer has these participants.
  const Record* Listing(int64_t producer_id, const broker::transaction::Participants& participants) const;
  // The output replicas that lead in the epoch that the ensemble has.
  std::vector<const Partition*> Leaders() const;

  World* const world_;
  const EnsembleBelow* const below_;
  const ClusterJudge* const cluster_;
  const ClusterJudge::Brokers* const brokers_;
  TransactionTruth* const truth_;
  std::map<std::string, Pending> pending_;               // by path
  std::map<std::pair<int64_t, int32_t>, bool> commits_;  // the decision for each producer id and number
  std::map<std::string, absl::Duration> timeouts_;       // when each id's last transaction is due
};

}  // namespace synod::sim
