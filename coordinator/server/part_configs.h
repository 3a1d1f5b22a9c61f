// What the node and the service take from a server's configuration.
#pragma once

#include "coordinator/raft/node/node.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/service/service.h"

namespace synod::server {

node::NodeConfig NodeConfigOf(const ServerConfig& config, const consensus::Identity& self);
service::ServiceConfig ServiceConfigOf(const ServerConfig& config);

}  // namespace synod::server
