// The transactional part of a broker simulation: an application for each Protocol (truth.h), their reader, and the
// checks of T1 to T13.
//
// An application's input is a counter. Each transaction writes to a plain and a compacted partition, sometimes to a
// topic that is being deleted, and stores the counter as an offset in one or two groups. Copiers (copier.h) abort at
// random, also with writes in flight, and one reuses the sequence of an aborted batch, as librdkafka does. Messages
// between brokers are delayed and repeated. In some seeds, ids expire after a second, or epochs and transaction numbers
// are about to wrap. The ensemble in memory is sometimes full for the znodes of transactions.
//
// Protocol::kTwo, sometimes with an older EndTxn as in Flink, and Protocol::kOne are promised all invariants.
// Protocol::kOneLate is promised only that nothing hangs and that markers follow decisions.
//
// The checks, in checker.h and truth.h:
// - At every write of a transaction's znodes: there is one decision, a commit was requested, and it continues where the
//   last one ended. Offsets change only by a commit (T1). A znode lists every pending offset and every transaction that
//   is open on a leader (T3). A finished transaction has its markers and offsets (T4).
// - At every response: read_committed, from any offset, gives exactly the plain and committed records, less those that
//   compaction may remove (T2). A fenced epoch writes nothing (T6), no two producers get one epoch, and one that timed
//   out can abort (T7). A stored commit is not refused (T8). require_stable gives no offset that a staged transaction
//   replaces (T9). No two records are acknowledged at one offset (T12), and no EndTxn closes its connection (T13, in
//   ../served.cc).
// - On a random replica about three times a second, and on all in the end: its open and aborted transactions and last
//   markers equal a replay of its log (T10). Every marker has its decision (T1), and a higher number than the one
//   before (T5).
// - After the faults end: every application commits again. A transaction ends within one sweep of its timeout, or of
//   the time when the cluster has been healthy for 3.5 seconds (T11). The sweep has aborted nothing, unless the
//   ensemble was restored.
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
  TransactionTruth* truth() { return &truth_; }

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
