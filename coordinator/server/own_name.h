// Waits at startup for this server's own host name to resolve.
#pragma once

#include "absl/time/time.h"
#include "coordinator/runtime/process/name_resolver.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

// Blocks while clients are to be served at the host name of the own server line and that name does not resolve, as in a
// Kubernetes pod that has just started. Returns at once for any other client address. The peer port needs no wait: the
// transport opens it when it can.
void AwaitOwnName(const ServerConfig& config, const process::NameLookUp& look_up = process::SystemLookUp,
                  absl::Duration retry = absl::Seconds(1));

}  // namespace synod::server
