// Applies the access policy to admin commands, admin routes and four-letter words, and audits the decision (A1, A17).
#pragma once

#include <string_view>

#include "coordinator/access/policy.h"
#include "coordinator/server/frontdoor/commands/facts.h"

namespace synod::frontdoor::commands {

// Whether `caller` may run the operation. What is open to everybody is not audited. Any thread.
bool Authorize(const CommandContext& context, access::Channel channel, std::string_view operation,
               const access::IdentitySet& caller);

}  // namespace synod::frontdoor::commands
