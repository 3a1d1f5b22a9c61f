// Members of the classic protocol in a consumer group. The coordinator assigns for them, so none is leader: JoinGroup
// reports what they own, SyncGroup delivers the assignment, and Heartbeat asks them to rejoin. Errors: group.h.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "broker/group/consumer/consumer_group.h"
#include "broker/group/requests.h"
#include "coordinator/base/random.h"

namespace synod::broker::group {

JoinAnswer ApplyJoin(ConsumerGroup* group, JoinRequest request, Random* random, absl::Duration now);
SyncAnswer ApplySync(ConsumerGroup* group, const SyncRequest& request, absl::Duration now);
ErrorCode ApplyHeartbeat(ConsumerGroup* group, const MemberIdentity& identity, int32_t generation, absl::Duration now);
// Operators remove members of both protocols with it.
ErrorCode ApplyLeave(ConsumerGroup* group, const MemberIdentity& identity);

}  // namespace synod::broker::group
