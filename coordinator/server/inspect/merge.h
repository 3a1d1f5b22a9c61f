// Combines the servers' lists into the ensemble's. Pure; the answers may hold any values.
#pragma once

#include <cstddef>
#include <vector>

#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

v1::LoadReply MergeLoad(const Answers& answers, v1::LoadOrder order, size_t limit);
v1::SlowReply MergeSlow(const Answers& answers);
v1::WatchersReply MergeWatchers(const Answers& answers);
// Sets the server, address, protocol and watches of those sessions that are connected.
void AddConnections(const Answers& answers, const std::vector<v1::SessionInfo*>& sessions);

}  // namespace synod::inspect
