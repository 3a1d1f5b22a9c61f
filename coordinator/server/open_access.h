// What a server with a given configuration opens, and to whom.
#pragma once

#include <string>

#include "coordinator/server/config/config.h"
#include "coordinator/server/listener_tls.h"
#include "coordinator/tls/context.h"

namespace synod::server {

// The text of a runtime::AccessReport. `peer_context` is null if the peer port does not use TLS. It shows no secret.
std::string DescribeOpenAccess(const ServerConfig& config, const ListenerContexts& contexts,
                               const tls::Context* peer_context);

}  // namespace synod::server
