// The keys of TLS for clients, the admin server and the metrics port (A4, A5).
#pragma once

#include "absl/status/status.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {

// Adds the setters of these keys, but for ssl.* and metricsProvider.ssl.*, which are read together.
void AddListenerSecurityKeys(RawConfig* raw, runtime::Setters* setters);

// Decides which client ports open. After the plaintext port has been completed from the server line.
absl::Status CompleteSecureClientPort(RawConfig* raw);

// Reads the TLS settings of each listener that uses TLS. After the ports and the access policy are complete.
absl::Status CompleteListenerSecurity(RawConfig* raw);

}  // namespace synod::server
