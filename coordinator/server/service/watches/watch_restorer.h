// Restores the watches that a native client lists when it reconnects (W2, W3).
#pragma once

#include <vector>

#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/session_pipeline.h"
#include "coordinator/server/service/watches/session_watches.h"

namespace synod::service {

// Persistent watches first get the events that they missed, one slice per event-loop iteration. ZooKeeper clients have
// no cursors and send SetWatches instead.
// Invariant: the watches are set in the iteration in which the replay ends, so no event is lost or repeated.
class WatchRestorer {
 public:
  struct Dependencies {
    Executor& loop;
    const statemachine::StateMachine& state;
    const TaskScope& scope;
    ServiceMetrics& metrics;
    ConnectionTable& connections;
    SessionWatches& watches;
    ConnectionLifecycle& lifecycle;
    ReadTurns& turns;
    SessionPipeline& pipeline;
  };
  explicit WatchRestorer(const Dependencies& deps) : deps_(deps) {}

  // May close the connection.
  void Begin(ClientConnection& connection, std::vector<WatchSet> sets);
  // Continues what waits for room on the connection: a replay, or a postponed read.
  void Continue(ConnectionId id);

 private:
  void ReplaySlice(ClientConnection& connection);
  void FinishReplay(ClientConnection& connection);
  void SetWatchesOrClose(ClientConnection& connection, const std::vector<WatchSet>& sets);

  const Dependencies deps_;
};

}  // namespace synod::service
