// CreateAcls, DeleteAcls and DescribeAcls. Any broker serves them.
#pragma once

#include <cstdint>

#include "broker/access/acl.h"
#include "broker/handlers/admin_parts.h"
#include "broker/handlers/dispatch.h"

namespace synod::broker::handlers {

// Without an authorizer all three answer SECURITY_DISABLED.
void ServeAcls(const AdminParts& parts, Dispatch* dispatch);

// The parts of an ACL in a request or response.
template <typename Acl>
access::ResourcePattern AclResourceOf(const Acl& acl, int8_t pattern_type) {
  return {static_cast<access::ResourceType>(acl.resource_type), static_cast<access::PatternType>(pattern_type),
          acl.resource_name};
}

template <typename Acl>
access::AclEntry AclEntryOf(const Acl& acl) {
  return {acl.principal, acl.host, static_cast<access::AclOperation>(acl.operation),
          static_cast<access::Permission>(acl.permission_type)};
}

}  // namespace synod::broker::handlers
