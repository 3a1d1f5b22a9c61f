// State-machine version 4: ACLs with the schemes x509 and sasl (A3, L6).
//
// Identities of these schemes need no version. Every release stores them, and they grant nothing until an ACL names
// them.
#pragma once

#include <cstdint>
#include <optional>

#include "coordinator/access/acl.h"
#include "coordinator/state/statemachine/command.h"

namespace synod::statemachine {

// access::FixUp by the rules of `version`. Before version 4 an entry of these schemes is invalid, and `auth` leaves the
// caller's identities of these schemes out.
std::optional<access::Acl> FixUpAtVersion(const access::Acl& wanted, const access::IdentitySet& caller,
                                          uint32_t version);

// Whether the operation has a valid ACL that holds an entry of these schemes once `auth` is expanded.
bool HasExternalAcl(const Operation& operation, const access::IdentitySet& caller);

}  // namespace synod::statemachine
