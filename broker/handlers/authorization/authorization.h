// The one authorization point of a broker (A1): a table with a rule for every API.
#pragma once

#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// From now on every request of `dispatch` is authorized and audited, and one whose API has no rule closes its
// connection. Does nothing if there is neither an authorizer nor an audit log.
void InstallAuthorization(const AdminParts& parts, Dispatch* dispatch);

}  // namespace synod::broker::handlers
