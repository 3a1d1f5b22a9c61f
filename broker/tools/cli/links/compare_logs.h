// Whether the copy of a partition is the source's log (C7). FailedPrecondition: it has diverged.
#pragma once

#include "broker/tools/cli/links/link_command.h"

namespace synod::cli {

// Downloads the batch before each of `ends` from both clusters. One that either has deleted proves nothing.
absl::Status CompareLastBatches(LinkCommand& command, const Offsets& ends);

// As a follower does: two logs of one origin are equal up to `ends`, if the source has the copy's last leader epoch up
// to there. It downloads batches only where the source's epochs leave that open.
absl::Status CompareLastEpochs(LinkCommand& command, const Offsets& ends);

}  // namespace synod::cli
