// The reads and writes of all share partitions of a broker. They are batched and paced, and have no queue in common
// with offset commits or transactions, so that busy share groups slow down only each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::share {

// Loop thread only. One transaction and one read are in flight at most. Callbacks never run inside a call.
class StateQueue {
 public:
  // Each direction takes 5,000 znodes a second at most.
  static constexpr absl::Duration kTimePerZnode = absl::Microseconds(200);

  // `interval` is the shortest time between two transactions. All must outlive the queue.
  StateQueue(cluster::Store* store, const Clock* clock, Executor* loop, absl::Duration interval)
      : store_(store), clock_(clock), loop_(loop), interval_(interval) {}

  struct Update {
    // Called when the transaction is built, and again if it must be repeated, so that later changes join the write.
    // nullopt: it is withdrawn.
    absl::AnyInvocable<std::optional<cluster::Write>()> make;
    // `version` is the znode's after kDone.
    absl::AnyInvocable<void(cluster::WriteResult, int32_t version)> done;
    size_t stored_bytes = 0;  // of the znode now
  };
  void Write(Update update);

  // `answered` is false if the ensemble could not answer. `value` is null if there is no such znode.
  using ReadDone = absl::AnyInvocable<void(bool answered, const cluster::Value* value)>;
  void Read(std::string path, ReadDone done);

  size_t waiting_writes() const { return updates_.size(); }
  uint64_t writes() const { return writes_; }

  void CheckInvariants() const;

 private:
  struct Lane {
    bool busy = false;  // a batch is scheduled or in flight
    absl::Duration next = -absl::InfiniteDuration();
  };
  struct Sent {
    Update update;
    bool grows = false;
  };

  void Schedule(Lane* lane, void (StateQueue::*send)());
  void SendWrites();
  void FinishWrites(const cluster::WriteOutcome& outcome);
  void SendReads();

  cluster::Store* const store_;
  const Clock* const clock_;
  Executor* const loop_;
  const absl::Duration interval_;
  Lane write_lane_;
  Lane read_lane_;
  std::deque<Update> updates_;
  std::vector<Sent> sent_;
  std::deque<std::pair<std::string, ReadDone>> reads_;
  uint64_t writes_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::share
