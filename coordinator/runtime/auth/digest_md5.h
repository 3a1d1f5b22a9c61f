// The server side of the SASL mechanism DIGEST-MD5 (RFC 2831) on GNU SASL, without a security layer (A9).
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"
#include "coordinator/runtime/auth/exchange.h"

namespace synod::auth {

// The client's first message is ignored. The realm is offered to clients, which include it in their hash.
absl::StatusOr<std::unique_ptr<Mechanism>> MakeDigestMd5Server(std::map<std::string, Secret> passwords,
                                                               std::string realm_name);

}  // namespace synod::auth
