#include "coordinator/server/service/watches/watch_restorer.h"

#include <memory>
#include <string>
#include <utility>

#include "coordinator/server/service/system_znodes.h"
#include "coordinator/state/tree/path.h"

namespace synod::service {
namespace {

constexpr size_t kReplaySliceBytes = 256 << 10;

bool IsPersistent(WatchKind kind) { return kind == WatchKind::kPersistent || kind == WatchKind::kPersistentRecursive; }

}  // namespace

void WatchRestorer::Begin(ClientConnection& connection, std::vector<WatchSet> sets) {
  const statemachine::Cursor current{deps_.state.last_zxid(), statemachine::Cursor::kAll};
  std::vector<WatchSet> outdated;
  for (const WatchSet& set : sets) {
    if (IsPersistent(set.kind) && set.since < current && tree::IsValidPath(set.path)) outdated.push_back(set);
  }
  if (outdated.empty()) return SetWatchesOrClose(connection, sets);
  ++deps_.metrics.counters().replayed_watches;
  ActiveSession& session = connection.session();
  session.has_watches = true;  // S10: a snapshot installed during the replay closes the connection
  session.replicated().replay = std::make_unique<PendingReplay>(std::move(outdated), std::move(sets));
  ReplaySlice(connection);
}

void WatchRestorer::Continue(ConnectionId id) {
  ClientConnection* connection = deps_.connections.Find(id);
  if (connection == nullptr || connection->if_session() == nullptr) return;
  deps_.turns.OnClientDrained(*connection);
  if (connection->session().replaying()) ReplaySlice(*connection);
}

void WatchRestorer::ReplaySlice(ClientConnection& connection) {
  ActiveSession& session = connection.session();
  std::vector<Notification> due;
  const access::Caller caller = deps_.state.CallerOf(session.id);
  const bool finished = session.replicated().replay->events.Next(deps_.state.window(), deps_.state.last_zxid(), caller,
                                                                 kReplaySliceBytes, &due);
  for (const Notification& notification : due) {
    if (!IsQuotaOfUnreadable(notification.path, caller, deps_.state.tree()))
      deps_.watches.Notify(connection, notification);
  }
  if (finished) return FinishReplay(connection);
  // Without this wait, a client that was away for long would be dropped as a slow reader on every reconnect.
  if (!connection.client().HasRoomForReplay()) return;
  deps_.loop.Post(deps_.scope.Bind([this, id = connection.id()] { Continue(id); }));
}

void WatchRestorer::FinishReplay(ClientConnection& connection) {
  const std::unique_ptr<PendingReplay> replay = std::move(connection.session().replicated().replay);
  deps_.metrics.counters().notifications_denied += replay->events.denied();
  for (const std::string& path : replay->events.lost()) {
    ++deps_.metrics.counters().events_lost;
    deps_.watches.Notify(connection,
                         {NotificationType::kEventsLost, path, deps_.state.last_zxid(), statemachine::Cursor::kAll});
  }
  SetWatchesOrClose(connection, replay->watches);
  if (!connection.closed()) deps_.pipeline.Advance(connection);
}

void WatchRestorer::SetWatchesOrClose(ClientConnection& connection, const std::vector<WatchSet>& sets) {
  if (deps_.watches.Restore(connection, sets)) return;
  deps_.lifecycle.Close(connection, CloseReason::kOverloaded, SessionWatches::kNoRoom);
}

}  // namespace synod::service
