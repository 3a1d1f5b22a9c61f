// What this server replies to each query. Every answer fits a peer message.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/server/inspect/inspector.h"
#include "coordinator/server/service/admin/inspection.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

inline constexpr int kSessionPageMax = 1000;

// The servers of the configuration and of the roster, each once, with this server's view of them.
std::vector<v1::PeerState::Member> KnownMembers(const service::Service& service);

v1::PeerState LocalState(const InspectorDependencies& deps, absl::Duration leaderless);
v1::LoadReply LocalLoad(service::Inspection& inspection, v1::LoadOrder order);
v1::SlowReply LocalSlow(const std::vector<SlowOperation>& operations);
v1::PeerConnections LocalConnections(const service::Inspection& inspection, const v1::PeerQuery::SessionIds& sessions);
v1::WatchersReply LocalWatchers(const service::Inspection& inspection, const std::string& path);

// Without the fields of its connection.
v1::SessionInfo SessionInfoOf(const service::SessionInfo& session);

}  // namespace synod::inspect
