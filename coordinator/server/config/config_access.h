// The enforce.auth.* keys.
#pragma once

#include "absl/status/status.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {

// Sets raw->config.policy, and warns where it protects less than one might think. InvalidArgument: the keys would lock
// everybody out or would be ignored. No message shows a digest.
absl::Status CompleteAccessPolicy(RawConfig* raw);

}  // namespace synod::server
