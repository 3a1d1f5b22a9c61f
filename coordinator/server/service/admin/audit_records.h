// The caller of an operation as the audit log names it (A17).
#pragma once

#include <string_view>

#include "coordinator/access/acl.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::service {

// The caller's `ip` identity becomes the record's address. A digest identity is named by its user, without the hash.
audit::Record AuditRecord(std::string_view operation, audit::Result result, const access::IdentitySet& caller);

}  // namespace synod::service
