// Addresses to listen at.
#pragma once

#include "absl/status/status.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

// Whether the ports that this server cannot do without - peers, ZooKeeper's clients, a named gRPC port - can be
// listened at, tried and given back at once: a server that cannot start is to leave no data directory behind. Port 0 is
// not tried, nor a name that does not resolve: the listener will say so. Unavailable with the door and the address.
absl::Status CheckPorts(const ServerConfig& config);

// A single server needs its peer port only to grow, and earlier releases started without it. If it cannot be listened
// on, this logs a warning and turns reconfigEnabled off.
void DisableReconfigWithoutPeerPort(ServerConfig* config);

}  // namespace synod::server
