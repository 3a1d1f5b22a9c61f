// Compares the server.N lines with the stored data at startup (D11, M6).
#pragma once

#include "absl/status/status.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/disk.h"

namespace synod::server {

// Sets disk->held_seeds and disk->has_peers, and records the lines of the first start. FailedPrecondition: the lines
// name other servers or roles than the data, and no online change can explain that.
absl::Status CheckStartupMembers(const ServerConfig& config, storage::FileSystem* fs, Disk* disk);

}  // namespace synod::server
