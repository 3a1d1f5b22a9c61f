// Brings a mirror up to the state in the files of ZooKeeper's stopped servers.
#pragma once

#include "absl/status/statusor.h"
#include "coordinator/migration/mirror/target.h"
#include "coordinator/migration/zkdata/image.h"
#include "synod/v1/migration.pb.h"

namespace synod::mirror {

// Takes the mirror over, sends what differs from `image`, and reads the result back. Returns the request that opens
// Synod. DataLoss: `image` does not continue what Synod holds.
absl::StatusOr<v1::FinishMirrorRequest> MirrorImage(const zkdata::Image& image, Target* target);

}  // namespace synod::mirror
