// SASL OAUTHBEARER (RFC 7628) with Kafka's settings (A11, decision 0024).
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/oauth_settings.h"

namespace synod::auth {

// Begins to read the signing keys, on a thread of its own. A refused token gets a kContinue step with the RFC's error,
// and then, whatever the client answers, kFailed.
std::shared_ptr<const Mechanism> OAuthBearerServer(OAuthServerSettings settings);

// The same with a check of the caller's. It returns the errors of SigningKeys::Verify.
using TokenCheck = std::function<absl::StatusOr<VerifiedToken>(std::string_view token)>;
std::shared_ptr<const Mechanism> OAuthBearerServerWith(TokenCheck check);

// Gets its token when an exchange first needs one, and another when 80% of the lifetime has passed.
std::shared_ptr<const Mechanism> OAuthBearerClient(OAuthClientSettings settings);

}  // namespace synod::auth
