// All that one coordinator of this broker writes, in order. What comes within its interval goes to the
// ensemble as one transaction, so that 20,000 commits a second are 200 proposals (B8).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "broker/model/error_code.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::slots {

// A slot as this broker owns it: number, and the data version of its znode, which every transaction checks first.
// Whoever gets the slot next changes it.
struct SlotClaim {
  int32_t slot = 0;
  int32_t version = 0;
  auto operator<=>(const SlotClaim&) const = default;
};

// Loop thread only. A slot is in at most one of the transactions that are on their way, so what one leaves undone can
// be sent again without overtaking anything. Slots share no znodes, and do not wait for each other.
class WriteQueue {
 public:
  // kNone                     durable
  // kNotCoordinator           another broker has the slot; nothing was written
  // kCoordinatorNotAvailable  the ensemble did not take it, or did not tell whether it did
  // kUnknownServerError       the writes themselves cannot be done: the ensemble holds something else than this
  // coordinator believes
  using Done = absl::AnyInvocable<void(ErrorCode)>;
  enum class Trouble : uint8_t {
    kTaken,    // another broker has it
    kUnknown,  // what became of the last transaction must be read before anything is built on it
  };
  // `in_trouble` hears of a claim before the writes under it are answered. All must outlive the queue.
  WriteQueue(cluster::Store* store, const Clock* clock, Executor* executor, absl::Duration interval,
             std::function<void(SlotClaim, Trouble)> in_trouble);

  // `writes` take effect together, behind all of the slot that was added before; none: `done` tells that those have
  // their outcome, and that the claim holds. `removes`: how many nodes they delete at most. At most kMaxWrites of them
  // and Store::kMaxBytes. `done` never runs inside this call.
  void Add(SlotClaim claim, std::vector<cluster::Write> writes, Done done, size_t removes = 0);
  static constexpr size_t kMaxWrites = 500;
  static constexpr size_t kMaxRemoves = 4000;  // the ensemble deletes 5,000 nodes in one transaction at most
  static constexpr size_t kMaxInFlight = 8;    // transactions
  // What was added so far does not wait for the end of the interval.
  void Hurry();
  // The claim is given up: whoever waits for writes under it is told `error` now. What is on its way may still be done.
  void Drop(SlotClaim claim, ErrorCode error);

  uint64_t transactions() const { return transactions_; }
  uint64_t entries() const { return entries_; }

  void CheckInvariants() const;

 private:
  struct Entry {
    SlotClaim claim;
    std::vector<cluster::Write> writes;
    Done done;  // null: was told already
    size_t removes = 0;
    bool alone = false;  // it gets a transaction of its own
  };
  struct Transaction {
    std::vector<SlotClaim> checks;  // with which it begins; sorted
    std::vector<Entry> entries;
  };
  using Sent = std::list<Transaction>::iterator;

  bool CanSend() const;
  void SendSoon();
  void Send();
  // Takes the first entries of the slots that are not busy, as many as fit.
  Transaction TakeNext();
  void Finish(Sent sent, const cluster::WriteOutcome& outcome);
  // Frees its slots.
  std::vector<Entry> End(Sent sent);
  // The transaction was not done: its entries go first again.
  void Requeue(Sent sent);
  void Answer(std::vector<Entry> entries, ErrorCode error);
  // Conflict at the write with this index: takes the entries out that it concerns.
  void TakeOut(Transaction* transaction, size_t failed);

  cluster::Store* const store_;
  const Clock* const clock_;
  Executor* const executor_;
  const absl::Duration interval_;
  const std::function<void(SlotClaim, Trouble)> in_trouble_;
  std::deque<Entry> waiting_;
  std::list<Transaction> sent_;
  std::set<int32_t> busy_;  // their slots
  bool timer_ = false;
  absl::Duration next_send_ = -absl::InfiniteDuration();
  uint64_t transactions_ = 0;
  uint64_t entries_ = 0;
  // Callbacks and timers hold it weakly, and do nothing once this object is gone.
  TaskScope scope_;
};

}  // namespace synod::broker::slots
