// `listeners`, `advertised.listeners` and the keys around them: where the broker listens, and what it tells others.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/server/config_keys.h"

namespace synod::broker::server {

// Fills config.listeners and config.endpoints. A listener without an address is served on loopback alone, with a
// warning. InvalidArgument: a malformed list; a name, or a port, that stands twice; a listener without a protocol;
// an advertised one that is not listened at, or whose address nobody can connect to;
// none for the other brokers.
absl::Status CompleteListeners(std::string_view host_name, RawConfig* raw);

bool IsAnyAddress(std::string_view address);  // 0.0.0.0, ::
bool IsLoopback(std::string_view address);    // 127.x.x.x, ::1, localhost

}  // namespace synod::broker::server
