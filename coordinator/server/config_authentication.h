// The keys of the schemes x509 and sasl: authentication providers, super users and SASL (A8, A10).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "coordinator/server/config_keys.h"

namespace synod::server {

// Whether CompleteAuthentication reads this line from RawConfig::authentication. `key` is canonical.
bool IsAuthenticationKey(const std::string& key, const std::string& value);

absl::Status CompleteAuthentication(RawConfig* raw);

}  // namespace synod::server
