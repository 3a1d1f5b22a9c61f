// sslQuorum, portUnification and ssl.quorum.* (A6, A7).
#pragma once

#include "absl/status/status.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {

absl::Status CompletePeerTls(RawConfig* raw);

}  // namespace synod::server
