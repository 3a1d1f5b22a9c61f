// The requests about share groups that their coordinator answers: heartbeats, descriptions and offsets.
#pragma once

#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/peer_client.h"

namespace synod::broker::share {

// What the arguments point to must outlive the handlers.
void ServeGroupRequests(const handlers::DataParts& parts, protocol::PeerClient* peers,
                        group::GroupCoordinator* coordinator, handlers::Dispatch* dispatch);

}  // namespace synod::broker::share
