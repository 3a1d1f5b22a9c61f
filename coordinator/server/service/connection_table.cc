#include "coordinator/server/service/connection_table.h"

namespace synod::service {
namespace {

// The timeout of such a session is measured by the leader.
bool IsIdleSession(const ClientConnection& connection) {
  const ActiveSession* session = connection.if_session();
  return session != nullptr && !session->read_only() && session->queue.empty();
}

}  // namespace

ClientConnection& ConnectionTable::Add(ConnectionId id, Connection* client, const ConnectionOptions& options,
                                       ServerResources& resources, absl::Duration now) {
  const auto [it, inserted] =
      open_.try_emplace(id, std::make_unique<ClientConnection>(id, client, options, resources, now));
  SYNOD_CHECK(inserted) << "duplicate random connection id";
  ScheduleSweep(*it->second);
  return *it->second;
}

void ConnectionTable::BeginGrant(ClientConnection& connection, PendingSession::Granting grant) {
  const bool inserted = by_grant_.emplace(grant.number, &connection).second;
  SYNOD_CHECK(inserted);
  connection.pending().step = std::move(grant);
}

void ConnectionTable::Activate(ClientConnection& connection, ActiveSession session) {
  ForgetGrant(connection);
  if (!session.read_only()) {
    const bool inserted = by_session_.emplace(session.id, &connection).second;
    SYNOD_CHECK(inserted) << "the previous connection of session " << session.id << " is still open";
  }
  connection.Activate(std::move(session));
}

void ConnectionTable::Remove(ClientConnection& connection) {
  ForgetGrant(connection);
  const ActiveSession* session = connection.if_session();
  if (session != nullptr && !session->read_only()) by_session_.erase(session->id);
  connection.MarkClosed();
  const auto it = open_.find(connection.id());
  SYNOD_CHECK(it != open_.end());
  closed_.push_back(std::move(it->second));
  open_.erase(it);
}

void ConnectionTable::ForgetGrant(ClientConnection& connection) {
  if (const auto* grant = connection.if_step<PendingSession::Granting>()) by_grant_.erase(grant->number);
}

ClientConnection* ConnectionTable::Find(ConnectionId id) {
  const auto it = open_.find(id);
  return it == open_.end() ? nullptr : it->second.get();
}

ClientConnection* ConnectionTable::FindBySession(SessionId session) {
  const auto it = by_session_.find(session);
  return it == by_session_.end() ? nullptr : it->second;
}

ClientConnection* ConnectionTable::TakeGrant(uint64_t number) {
  const auto it = by_grant_.find(number);
  if (it == by_grant_.end()) return nullptr;
  ClientConnection* connection = it->second;
  by_grant_.erase(it);
  return connection;
}

std::vector<ConnectionId> ConnectionTable::Ids() const {
  std::vector<ConnectionId> ids;
  ids.reserve(open_.size());
  for (const auto& [id, connection] : open_) ids.push_back(id);
  return ids;
}

void ConnectionTable::ForEach(absl::FunctionRef<void(ClientConnection&)> visit) {
  for (ConnectionId id : Ids()) {
    if (ClientConnection* connection = Find(id)) visit(*connection);
  }
}

void ConnectionTable::ForEachSession(absl::FunctionRef<void(ClientConnection&)> visit) {
  for (const auto& [id, connection] : open_) {
    if (connection->if_session() != nullptr) visit(*connection);
  }
}

void ConnectionTable::InspectSessions(absl::FunctionRef<void(ConnectionId, const ActiveSession&)> visit) const {
  for (const auto& [id, connection] : open_) {
    if (const ActiveSession* session = connection->if_session()) visit(id, *session);
  }
}

void ConnectionTable::Sweep(absl::FunctionRef<void(ClientConnection&)> visit) {
  for (ConnectionId id : std::exchange(sweep_, {})) {
    ClientConnection* connection = Find(id);
    if (connection == nullptr) continue;
    connection->set_sweep_due(false);
    visit(*connection);
    if (!connection->closed() && !IsIdleSession(*connection)) ScheduleSweep(*connection);
  }
}

void ConnectionTable::CheckInvariants() const {
  size_t sessions = 0;
  size_t grants = 0;
  for (const auto& [id, connection] : open_) {
    SYNOD_CHECK(!connection->closed() && connection->id() == id);
    SYNOD_CHECK_EQ(connection->shares().connection.amount(), 1u);
    SYNOD_CHECK_EQ(connection->tenancy().held(access::Resource::kConnections),
                   connection->if_awaiting_connect() == nullptr ? 1u : 0u);
    SYNOD_CHECK(connection->sweep_due() || IsIdleSession(*connection));
    if (const auto* grant = connection->if_step<PendingSession::Granting>()) {
      const auto it = by_grant_.find(grant->number);
      SYNOD_CHECK(it != by_grant_.end() && it->second == connection.get());
      ++grants;
    }
    const ActiveSession* session = connection->if_session();
    if (session == nullptr || session->read_only()) continue;
    const auto it = by_session_.find(session->id);
    SYNOD_CHECK(it != by_session_.end() && it->second == connection.get());
    ++sessions;
    const ReplicatedSession& replicated = *session->if_replicated();
    SYNOD_CHECK(replicated.liveness != nullptr && replicated.liveness->session == session->id &&
                replicated.liveness->generation == replicated.generation);
    replicated.unconfirmed.CheckInvariants();
  }
  SYNOD_CHECK_EQ(sessions, by_session_.size());
  SYNOD_CHECK_EQ(grants, by_grant_.size());
}

}  // namespace synod::service
