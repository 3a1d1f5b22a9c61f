// The keys that protect the admin listener: synod.admin.ssl.* and synod.admin.users (A4, A13).
#pragma once

#include "absl/status/status.h"
#include "broker/server/config_keys.h"

namespace synod::broker::server {

// After the listeners and the authorizer are complete.
absl::Status CompleteAdminSecurity(RawConfig* raw);

}  // namespace synod::broker::server
