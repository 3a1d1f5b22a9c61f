// The keys that turn on and configure Kafka's ACLs (A14).
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "broker/server/config_keys.h"

namespace synod::broker::server {

bool IsAuthorizerKey(std::string_view key);
// Reads those keys, and warns if clients can pose as followers (A15). Requires the endpoints.
absl::Status CompleteAuthorizer(RawConfig* raw);

}  // namespace synod::broker::server
