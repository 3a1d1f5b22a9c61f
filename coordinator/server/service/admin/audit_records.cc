#include "coordinator/server/service/admin/audit_records.h"

#include <string>

#include "coordinator/access/schemes.h"
#include "coordinator/base/secret.h"

namespace synod::service {

audit::Record AuditRecord(std::string_view operation, audit::Result result, const access::IdentitySet& caller) {
  audit::Record record{.operation = std::string(operation), .result = result};
  for (const access::Identity& identity : caller) {
    if (identity.scheme == "ip") {
      record.address = identity.id;
      continue;
    }
    std::string name(access::DisplayName(identity));
    // A credential without a colon is all "user name", and is probably a password alone.
    if (identity.scheme == "digest" && access::DigestId(name) == identity.id) name = Secret::kMask;
    record.identities.push_back(identity.scheme + ":" + name);
  }
  return record;
}

}  // namespace synod::service
