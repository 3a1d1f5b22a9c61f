// UnregisterBroker: retires the id of a broker that will not return.
#pragma once

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Deletes /synod/known_brokers/ID. BROKER_ID_NOT_REGISTERED: there is none. INVALID_REQUEST: the broker runs or has
// replicas.
void UnregisterBroker(const AdminParts& parts, const RequestInfo& info,
                      const protocol::UnregisterBrokerRequest& request,
                      Respond<protocol::UnregisterBrokerResponse> respond);

}  // namespace synod::broker::handlers
