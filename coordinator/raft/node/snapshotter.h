// Takes the own snapshots (D7): closes the changed records at one index, writes them out in slices between other work,
// and hands them to the store's thread.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/raft/interfaces/state_machine.h"

namespace synod::node {

// Loop only. One snapshot at a time.
class Snapshotter {
 public:
  struct Done {
    interfaces::SnapshotMeta meta;
    uint64_t records = 0;
  };

  // `slice`: of the loop's time, before others get their turn.
  Snapshotter(Executor* loop, interfaces::StateMachine* state_machine, interfaces::SnapshotStore* store,
              absl::Duration slice)
      : loop_(loop), state_machine_(state_machine), store_(store), slice_(slice) {}

  bool running() const { return running_; }
  // REQUIRES !running(). `configuration` as of the applied index. An error of the store is fatal for the server (D12).
  void Start(const consensus::Configuration& configuration, absl::AnyInvocable<void(absl::StatusOr<Done>)> done);
  // No callback runs after it.
  void Stop() { scope_.Cancel(); }

 private:
  static constexpr absl::Duration kPause = absl::Microseconds(500);  // lets sockets and syncs in between
  void Step();

  Executor* const loop_;
  interfaces::StateMachine* const state_machine_;
  interfaces::SnapshotStore* const store_;
  const absl::Duration slice_;
  TaskScope scope_;
  bool running_ = false;
  interfaces::SnapshotMeta meta_;
  std::vector<interfaces::SnapshotRecord> records_;
  absl::AnyInvocable<void(absl::StatusOr<Done>)> done_;
};

}  // namespace synod::node
