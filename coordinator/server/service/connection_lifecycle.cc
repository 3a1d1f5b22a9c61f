#include "coordinator/server/service/connection_lifecycle.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/server/service/random_number.h"

namespace synod::service {
namespace {

std::string DescribeConnection(const ClientConnection& connection) {
  std::string text = "the connection";
  if (const ActiveSession* session = connection.if_session()) {
    absl::StrAppend(&text, " of session 0x", absl::Hex(session->id.value()));
  }
  if (!connection.options().address.empty()) absl::StrAppend(&text, " from ", connection.options().address);
  return text;
}

// Each group has its own rate limit, so that a misbehaving client cannot hide the server's own trouble.
void LogClose(const ClientConnection& connection, CloseReason reason, std::string_view message) {
  switch (reason) {
    case CloseReason::kOverloaded:
    case CloseReason::kNoQuorum:
      SLOG_WARN_LIMITED("closing {}: {}", DescribeConnection(connection), message);
      return;
    case CloseReason::kAuthFailed:
    case CloseReason::kProtocolError:
    case CloseReason::kBehind:
      SLOG_INFO_LIMITED("closing {}: {}", DescribeConnection(connection), message);
      return;
    case CloseReason::kSessionClosed:
    case CloseReason::kSessionExpired:
    case CloseReason::kMoved:
    case CloseReason::kResume:
    case CloseReason::kShutdown:
      SLOG_DEBUG("closing {}: {}", DescribeConnection(connection), message);
      return;
  }
}

}  // namespace

ConnectionId ConnectionLifecycle::Open(Connection* client, const ConnectionOptions& options) {
  if (!deps_.leader.running() || !HasRoom()) {
    ++deps_.metrics.counters().connections_refused;
    return ConnectionId(0);
  }
  const ConnectionId id(SecureRandomNumber(deps_.host) >> (64 - watches::kWatcherIdBits) | 1);  // also a watcher id
  deps_.connections.Add(id, client, options, deps_.host.clock->Monotonic());
  ++deps_.metrics.counters().connections_opened;
  return id;
}

bool ConnectionLifecycle::HasRoom() const {
  if (deps_.connections.size() < deps_.config.max_connections) return !deps_.flow.over_budget();
  SLOG_WARN_LIMITED("refused a client connection: this server has reached its limit of {} connections",
                    deps_.config.max_connections);
  return false;
}

void ConnectionLifecycle::OnDisconnected(ConnectionId id, bool by_peer) {
  ClientConnection* connection = deps_.connections.Find(id);
  if (connection == nullptr) return;
  ++deps_.metrics.counters().connections_dropped;
  SLOG_DEBUG("{} was closed by the {}", DescribeConnection(*connection), by_peer ? "client" : "listener");
  Release(*connection);
  // S8: only a close by the client starts the disconnect grace period.
  const ActiveSession* session = connection->if_session();
  if (!by_peer || session == nullptr || session->read_only()) return;
  const ReplicatedSession& replicated = *session->if_replicated();
  if (replicated.ended() || replicated.disconnect_grace <= absl::ZeroDuration()) return;
  const absl::Duration now = deps_.host.clock->Monotonic();
  deps_.liveness.Disconnected(session->id, replicated.generation, session->timeout, now);
  deps_.leader.ReportLiveness(now);
}

void ConnectionLifecycle::Close(ClientConnection& connection, CloseReason reason, std::string_view message) {
  if (connection.closed()) return;
  // Z4: a client gives its session up for these reasons, and the session may be alive on the source.
  std::string migration;
  if ((reason == CloseReason::kSessionExpired || reason == CloseReason::kAuthFailed) && deps_.migration.closed()) {
    reason = CloseReason::kNoQuorum;
    message = migration = deps_.migration.Reason();
  }
  if (message.empty()) message = CloseReasonName(reason);
  ++deps_.metrics.counters().connections_closed[static_cast<size_t>(reason)];
  LogClose(connection, reason, message);
  if (reason == CloseReason::kAuthFailed) {
    const PendingSession* pending = connection.if_pending();
    const SessionId session = pending == nullptr ? SessionId(0) : pending->request.session;
    deps_.auditor.OnLoginRefused(connection.options().address, session, message);
  }
  Release(connection);
  connection.client().OnClose(reason, message);
}

void ConnectionLifecycle::CloseAll(CloseReason reason, std::string_view message) {
  deps_.connections.ForEach([&](ClientConnection& connection) { Close(connection, reason, message); });
}

void ConnectionLifecycle::CloseReadOnlySessions() {
  deps_.connections.ForEach([this](ClientConnection& connection) {
    const ActiveSession* session = connection.if_session();
    if (session != nullptr && session->read_only()) Close(connection, CloseReason::kResume);
  });
}

void ConnectionLifecycle::Release(ClientConnection& connection) {
  deps_.connections.Remove(connection);
  ActiveSession* session = connection.if_session();
  if (session == nullptr) return;
  if (ReplicatedSession* replicated = session->if_replicated()) {
    deps_.liveness.Detach(session->id);
    replicated->liveness = nullptr;
  }
  deps_.watches.RemoveAll(connection);
  deps_.flow.Release(*session);
}

}  // namespace synod::service
