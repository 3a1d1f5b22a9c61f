#include "coordinator/server/client_connections.h"

#include <map>
#include <optional>
#include <string>

#include "coordinator/base/host_port.h"
#include "coordinator/server/service/admin/inspection.h"

namespace synod::server {

std::vector<frontdoor::commands::ConnectionFacts> ClientConnections::Connections() const {
  std::vector<frontdoor::commands::ConnectionFacts> all = zookeeper_.Connections();
  const std::vector<GrpcConnections::Client> clients = grpc_.List();
  if (clients.empty()) return all;
  std::map<std::string, std::vector<service::SessionStatus>> sessions;  // by the client's address and port
  for (const service::SessionStatus& session : service_.Sessions()) {
    const std::optional<service::ConnectionInfo> connection = service_.inspection().FindConnection(session.session);
    if (connection && connection->protocol == "grpc") sessions[connection->address].push_back(session);
  }
  for (const GrpcConnections::Client& client : clients) {
    frontdoor::commands::ConnectionFacts facts;
    facts.address = client.address;
    facts.port = client.port;
    facts.secure = client.secure;
    facts.grpc = true;
    facts.wants_input = true;
    facts.last_operation = "GRPC";
    facts.established_wall_ms = client.established_wall_ms;
    facts.last_zxid = Zxid(-1);
    const std::vector<service::SessionStatus>& own = sessions[HostPort(client.address, client.port)];
    if (own.empty()) all.push_back(facts);
    for (const service::SessionStatus& session : own) {
      facts.session = session.session;
      facts.session_timeout = session.timeout;
      all.push_back(facts);
    }
  }
  return all;
}

}  // namespace synod::server
