// The one authorization point of a broker (A1): a table with a rule for every API.
#pragma once

#include "broker/handlers/admin_parts.h"
#include "broker/handlers/dispatch.h"

namespace synod::broker::handlers {

// From now on every request of `dispatch` is authorized and audited, and one whose API has no rule closes its
// connection. Does nothing if there is neither an authorizer nor an audit log.
void InstallAuthorization(const AdminParts& parts, Dispatch* dispatch);

}  // namespace synod::broker::handlers
