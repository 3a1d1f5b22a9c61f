#include "coordinator/client/broker_znodes.h"

#include <algorithm>

#include "coordinator/access/tenant_limits.h"

namespace synod::client {

Acl BrokerZnodeAcl(const Acl& owners, std::string_view path) {
  if (owners.empty()) return OpenAcl();
  for (const std::string_view root : {"/config/brokers", "/config/users", "/consumers", "/delegation_token",
                                      "/synod/kept_offsets", "/synod/shares", "/synod/transactions"}) {
    if (path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/')) return owners;
  }
  Acl acl = owners;
  acl.push_back({kRead, "world", "anyone"});
  return acl;
}

Acl ProtectedAcl(const Acl& owners, std::string_view path, const Acl& present) {
  const bool readable = std::any_of(present.begin(), present.end(), [](const AclEntry& entry) {
    return entry.scheme == "world" && (entry.permissions & kRead) != 0;
  });
  return owners.empty() || readable ? BrokerZnodeAcl(owners, path) : owners;
}

Acl OwnersOf(const Acl& acl) {
  Acl owners = acl;
  std::erase_if(owners, [](const AclEntry& entry) { return entry.scheme == "world"; });
  return owners;
}

Credential BrokerMark() { return {access::kBrokerMarkScheme, access::kBrokerMark}; }

bool IsWorldWritable(const Acl& acl) {
  return std::any_of(acl.begin(), acl.end(), [](const AclEntry& entry) {
    return entry.scheme == "world" && (entry.permissions & ~uint32_t{kRead}) != 0;
  });
}

}  // namespace synod::client
