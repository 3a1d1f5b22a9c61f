// What `synod link` tells the operator about a link's ACLs.
#pragma once

#include "broker/tools/cli/links/preflight.h"

namespace synod::cli {

// The part of CheckNewLink that concerns ACLs.
absl::Status CheckLinkAcls(LinkCommand& command, LinkFindings* found);

// For `promote` and `failover`: warns of each ACL that is not copied, because what replaces it outlasts the link.
void WarnOfUncopiedAcls(const LinkCommand& command, const StoredLink& link);

}  // namespace synod::cli
