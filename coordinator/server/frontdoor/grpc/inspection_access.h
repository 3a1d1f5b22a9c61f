// Who may list load and sessions over gRPC, beyond what the access policy decides.
#pragma once

#include <string_view>

#include "coordinator/access/policy.h"

namespace synod::frontdoor {

// The client port is often open to everybody, and the four-letter commands that name clients are off by default. So a
// caller on another machine must be one that the configuration names. `address` is numeric, without a port.
inline bool MayListClients(const access::Policy& policy, const access::IdentitySet& identities,
                           std::string_view address) {
  return address.starts_with("127.") || address == "::1" || policy.IsAdministrator(identities) ||
         (policy.enforced() && !policy.allowed.empty() && policy.Accepts(identities));
}

}  // namespace synod::frontdoor
