// Decides whether two states belong together. Pure.
#pragma once

#include "absl/status/status.h"
#include "coordinator/migration/zkdata/image.h"
#include "synod/v1/migration.pb.h"

namespace synod::mirror {

// The error after the attempts to attach have failed for too long.
absl::Status CannotAttach(const absl::Status& why);

// FailedPrecondition: a mirror can neither begin nor continue in this ensemble.
absl::Status CheckTarget(const v1::DescribeMirrorReply& target);

// Whether `later` can be a later state of the ensemble that `earlier` was copied from; nothing in the learner protocol
// names an ensemble. Unless `complete`, `earlier` is an interrupted copy without a zxid. DataLoss gives the evidence.
absl::Status CheckSameEnsemble(const zkdata::Image& earlier, bool complete, const zkdata::Image& later);

// DataLoss, naming the first difference: `stored`, which was read from Synod, is not `source`. Ignores what is not
// mirrored: /zookeeper/config and the usage in quota znodes.
absl::Status CheckStored(const zkdata::Image& source, const zkdata::Image& stored);

}  // namespace synod::mirror
