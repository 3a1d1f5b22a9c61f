// The one authorization point of a broker (A1): a table with a rule for every API.
#pragma once

#include <memory>

#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// A gate that authorizes and audits the requests of `dispatch`; one whose API has no rule closes its connection. Null
// if there is neither an authorizer nor an audit log.
std::unique_ptr<Gate> MakeAuthorization(const AdminParts& parts, Dispatch* dispatch);

}  // namespace synod::broker::handlers
