// CreateAcls, DeleteAcls and DescribeAcls. Any broker serves them.
#pragma once

#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// Without an authorizer all three answer SECURITY_DISABLED.
void ServeAcls(const AdminParts& parts, Dispatch* dispatch);

}  // namespace synod::broker::handlers
