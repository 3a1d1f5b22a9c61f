#include "coordinator/server/service/connection_dispatcher.h"

#include <algorithm>
#include <vector>

namespace synod::service {

void ConnectionDispatcher::OnLeaderAvailable(absl::Duration now) {
  deps_.connections.ForEach([&](ClientConnection& connection) {
    if (connection.if_session() != nullptr) {
      deps_.pipeline.OnLeaderAvailable(connection, now);
    } else {
      deps_.handshake.OnLeaderAvailable(connection);
    }
  });
}

void ConnectionDispatcher::SendHeldBack() {
  std::vector<ConnectionId> ids = deps_.connections.Ids();
  std::rotate(ids.begin(), std::upper_bound(ids.begin(), ids.end(), last_served_), ids.end());
  for (ConnectionId id : ids) {
    if (!deps_.leader.writable()) return;
    ClientConnection* connection = deps_.connections.Find(id);
    if (connection == nullptr) continue;
    last_served_ = id;
    if (connection->if_session() != nullptr) {
      deps_.pipeline.Advance(*connection);
    } else {
      deps_.handshake.SendUnsentGrant(*connection);
    }
  }
}

void ConnectionDispatcher::OnSnapshotInstalled() {
  deps_.connections.ForEach([this](ClientConnection& connection) {
    if (connection.if_session() != nullptr) {
      deps_.pipeline.OnSnapshotInstalled(connection);
    } else {
      deps_.handshake.OnSnapshotInstalled(connection);
    }
  });
}

void ConnectionDispatcher::CheckTimeouts(absl::Duration now) {
  deps_.connections.Sweep([&](ClientConnection& connection) {
    if (connection.if_session() != nullptr) {
      deps_.pipeline.CheckTimeouts(connection, now);
    } else {
      deps_.handshake.CheckTimeouts(connection, now);
    }
  });
}

}  // namespace synod::service
