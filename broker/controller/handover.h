// A planned change of the leader loses no record that was acknowledged with acks=1 (B41). Pure.
//
// The controller first names the successor in the state, under the same leader epoch. From then on the leader answers
// acks=1 only for replicated records, and marks the successor as ready once that has the earlier ones. Then the
// controller elects the successor. One that takes too long is passed over: another member is named, or the leader stays
// if it can. Only if no other choice remains does the controller mark a successor itself.
#pragma once

#include <optional>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/controller/election.h"
#include "broker/model/ids.h"

namespace synod::broker::controller {

inline constexpr absl::Duration kHandoverTimeout = absl::Seconds(2);
// For each further successor, which has had that time too.
inline constexpr absl::Duration kNextSuccessorTimeout = absl::Seconds(1);

// Whether `next` must wait, because it replaces a leader that works, and its leader is not marked as ready.
bool AwaitsHandover(const cluster::PartitionInfo& partition, const cluster::PartitionState& next,
                    const Brokers& brokers);

// `state` with this successor, or with none; nullopt: it is so already.
std::optional<cluster::PartitionState> WithSuccessor(cluster::PartitionState state, BrokerId successor, bool ready);

}  // namespace synod::broker::controller
