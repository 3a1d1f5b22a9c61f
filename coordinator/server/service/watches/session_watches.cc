#include "coordinator/server/service/watches/session_watches.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/server/service/system_znodes.h"
#include "coordinator/server/service/writes.h"

namespace synod::service {

ReadContext SessionWatches::ContextOf(ClientConnection& connection) {
  const access::IdentitySet& identities = CurrentIdentities(connection.session(), deps_.state);
  return {&deps_.state,
          deps_.state.CallerOf(identities),
          &identities,
          connection.session().id,
          &table_,
          watches::WatcherId(connection.id().value()),
          connection.options().lenient_paths,
          &deps_.config.policy,
          deps_.config.memory_limit_bytes};
}

void SessionWatches::ReadAndWatch(ClientConnection& connection, const Operation& operation, Reply* reply) {
  if (SetsWatch(operation) && table_.memory_bytes() + deps_.streams.memory_bytes() >= deps_.config.watch_bytes_max) {
    SLOG_WARN_LIMITED("refused a watch of session 0x{:x}: watches have reached their limit of {} bytes",
                      static_cast<uint64_t>(connection.session().id.value()), deps_.config.watch_bytes_max);
    reply->zxid = deps_.state.last_zxid();
    reply->error = ErrorCode::kOverloaded;
    reply->message = "this server has too many watches; read without a watch or connect to another server";
  } else if (ExecuteRead(operation, ContextOf(connection), reply)) {
    connection.session().has_watches = true;
    deps_.load.OnWatch(connection.load_source(), PathOf(operation));
  }
}

bool SessionWatches::Restore(ClientConnection& connection, absl::Span<const WatchSet> sets) {
  if (sets.empty()) return true;
  connection.session().has_watches = true;
  const uint64_t limit = deps_.config.watch_bytes_max;
  const uint64_t room = limit - std::min<uint64_t>(limit, deps_.streams.memory_bytes());
  std::vector<Notification> due;
  if (!RearmWatches(sets, ContextOf(connection), room, &due)) return false;
  for (const WatchSet& set : sets) deps_.load.OnWatch(connection.load_source(), set.path);
  for (const Notification& notification : due) Notify(connection, notification);
  return true;
}

void SessionWatches::RemoveAll(ClientConnection& connection) {
  if (connection.session().has_watches) table_.RemoveWatcher(watches::WatcherId(connection.id().value()));
}

void SessionWatches::Fire(const std::vector<tree::Event>& events) {
  if (table_.watch_count() == 0) return;
  for (size_t i = 0; i < events.size(); ++i) {
    fired_.clear();
    table_.Fire(events[i], &fired_);
    for (watches::Notification& fired : fired_) {
      ClientConnection* connection = deps_.connections.Find(ConnectionId(fired.watcher.value()));
      SYNOD_CHECK(connection != nullptr) << "a watch outlived its connection";
      // The ACL at the time of the event is checked against the session's current identities.
      if (fired.acl != access::kOpenAcl || fired.path.starts_with(kQuotaRoot)) {
        const access::Caller caller = deps_.state.CallerOf(CurrentIdentities(connection->session(), deps_.state));
        if (!caller.Allows(fired.acl, access::kRead) || IsQuotaOfUnreadable(fired.path, caller, deps_.state.tree())) {
          ++deps_.metrics.counters().notifications_denied;
          continue;
        }
      }
      const uint32_t ordinal = static_cast<uint32_t>(2 * i) + (fired.of_parent ? 1 : 0);
      Notify(*connection, {fired.type, std::move(fired.path), fired.zxid, ordinal});
    }
  }
}

void SessionWatches::Notify(ClientConnection& connection, const Notification& notification) {
  deps_.metrics.RecordNotification(notification.type);
  deps_.load.OnWatch(connection.load_source(), notification.path);
  connection.client().OnNotification(notification);
}

std::vector<WatchesOfSession> SessionWatches::List() const {
  std::vector<WatchesOfSession> list;
  deps_.connections.InspectSessions([&](ConnectionId id, const ActiveSession& session) {
    if (!session.has_watches) return;
    std::vector<std::string> paths = table_.PathsOf(watches::WatcherId(id.value()));
    if (!paths.empty()) list.push_back({session.id, std::move(paths)});
  });
  std::sort(list.begin(), list.end(),
            [](const WatchesOfSession& a, const WatchesOfSession& b) { return a.session < b.session; });
  return list;
}

}  // namespace synod::service
