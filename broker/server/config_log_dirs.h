// The keys that list log directories.
#pragma once

#include "absl/status/status.h"
#include "broker/server/config_keys.h"

namespace synod::broker::server {

// Reads log.dirs or log.dir, cordoned.log.dirs and synod.log.dirs.removed. It does not look at the disks.
absl::Status CompleteLogDirs(RawConfig* raw);

}  // namespace synod::broker::server
