// Turns the changes of an image into the batches that make Synod equal to it. Pure.
#pragma once

#include <cstddef>
#include <deque>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/image.h"
#include "synod/v1/migration.pb.h"

namespace synod::mirror {

struct BatchLimits {
  size_t items = 1000;       // znodes, sessions and deletions
  size_t bytes = 512 << 10;  // a larger znode gets a batch of its own
};

// At least one batch; only the last has a position. Every batch leaves a valid tree: a znode has its parent and its
// owner. REQUIRES: `changes` covers all that differs between Synod and `image`. DataLoss: a znode is not settled.
absl::StatusOr<std::deque<v1::MirrorBatch>> PlanUpdate(const zkdata::Image& image, const zkdata::Changes& changes,
                                                       const BatchLimits& limits = {});

}  // namespace synod::mirror
