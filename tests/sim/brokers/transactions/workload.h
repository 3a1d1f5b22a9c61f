// The transactional part of a broker simulation: an application for each Protocol, their reader, and the checks of T1
// to T12.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/brokers/transactions/checker.h"
#include "tests/sim/brokers/transactions/committed_reader.h"
#include "tests/sim/brokers/transactions/copier.h"

namespace synod::sim {

class TransactionWorkload {
 public:
  // The pointers must outlive the object. Violations go to `records`.
  struct Parts {
    World* world;
    BrokerNetwork* network;
    NodeNumber self;
    EnsembleBelow* below;
    const ClusterJudge* cluster;
    const ClusterJudge::Brokers* brokers;
    RecordTruth* records;
    RunCounts* counts;
    absl::Duration sweep_interval;
  };
  explicit TransactionWorkload(const Parts& parts);

  // Once the topics exist.
  void Start();
  void OnRestore(const TransactionChecker::Changes& nodes) { checker_.OnRestore(nodes); }
  // The faults have ended. Each application must commit once more.
  void Calm();
  // Empty when all transactions are finished and read.
  std::string WhyNotQuiet();
  // The last checks, in a quiet cluster.
  void Finish();

 private:
  struct Running {
    Application* application = nullptr;
    TransactionClient* client = nullptr;
    Copier* latest = nullptr;
  };

  // Makes the application's epoch and transaction number wrap soon.
  void Age(const Application& application);
  void Launch(Running* running);
  void Tick();
  void TickUnderFaults();
  void TickAfterFaults();
  void SetFull(bool full);

  const Parts parts_;
  Random random_;
  TransactionTruth truth_;
  TransactionChecker checker_;
  TransactionClient reader_client_;
  CommittedReader reader_;
  std::deque<TransactionClient> clients_;
  std::deque<Copier> copiers_;
  std::vector<Running> running_;
  Copier::Mode mode_ = Copier::Mode::kRandom;
  // In some runs the applications finally abandon a transaction in the healthy cluster, for the exact bound of T11.
  const Copier::Mode last_mode_;
  absl::Duration healthy_;   // from when on no fault has an effect, as far as is known
  int unsettled_ticks_ = 0;  // in a row
  bool full_ = false;        // the ensemble, for transactions
  bool finished_ = false;
};

}  // namespace synod::sim
