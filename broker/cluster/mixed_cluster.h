// The rules that only a cluster without the feature `agreed.start` needs: one that has a broker of release 0.5 or
// earlier. There each replica applies retention by itself, and followers erase below their leader's start offset. So a
// deletion lasts only if every replica that can be elected has stored it (B34). Such a cluster also lacks the feature
// `repair.in.place`, so a follower repairs damage by truncating its log there and fetching the rest again. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/recovery_records.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// Whether `log` must not take the place of `other`, or count as in sync with it. An agreed start needs no such care,
// because every replica applies it before it serves.
inline bool MayHaveMissedDeletion(const ReplicaReport& log, const ReplicaReport& other) {
  return other.stored_start.epoch == kNoEpoch && log.start_offset < other.start_offset;
}

// Whether a follower that has caught up must first store its leader's start offset, and then fetch again to join the
// ISR. `follower_start` is -1 if it has not said.
inline bool MustStoreStartToJoin(const PartitionState& state, BrokerId follower, int64_t follower_start,
                                 int64_t leader_start) {
  return follower_start >= 0 && follower_start < leader_start && !state.eligible.contains(follower);
}

// Whether a deletion waits for a replica that is neither registered nor in sync.
inline bool HoldsUpDeletion(const PartitionState& state, BrokerId absent) { return state.eligible.contains(absent); }

// Whether a follower may truncate at its damage. While the ISR counts on it, what follows may be the last copy.
inline bool MayTruncateToRepair(bool listed_in_sync) { return !listed_in_sync; }

// The offset below which a follower erases.
inline int64_t StartToFollow(int64_t leader_start, int64_t own_end) { return std::min(leader_start, own_end); }

}  // namespace synod::broker::cluster
