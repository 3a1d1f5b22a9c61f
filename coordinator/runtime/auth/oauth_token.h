// Checks signed JSON Web Tokens against a JSON Web Key Set (A11). Pure; the cryptography is cjose's.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace synod::auth {

struct TokenRules {
  std::string issuer;
  std::vector<std::string> audiences;  // a token must name one of them
  std::string subject_claim = "sub";
  absl::Duration clock_skew = absl::Seconds(30);
};

struct VerifiedToken {
  std::string subject;
  absl::Time expires;  // after `now`
};

// Immutable, and so thread-safe.
class SigningKeys {
 public:
  // Keeps the keys that may verify signatures: RSA of at least 2048 bits, and P-256, P-384 and P-521.
  // InvalidArgument: it is not a key set.
  static absl::StatusOr<SigningKeys> Parse(std::string_view jwks);
  size_t size() const { return keys_.size(); }

  // NotFound: no key has the token's key id, so a newer key set may help. Any other error is Unauthenticated. No
  // message holds the token.
  absl::StatusOr<VerifiedToken> Verify(std::string_view token, const TokenRules& rules, absl::Time now) const;

 private:
  struct Key;
  std::vector<std::shared_ptr<const Key>> keys_;
};

// For the owner of a token: the claim `exp`, unverified.
std::optional<absl::Time> ClaimedExpiry(std::string_view token);

struct IssuedToken {
  std::string token;
  std::optional<absl::Duration> lifetime;
};
// The answer of a token endpoint (RFC 6749, 5.1). nullopt: it has no token.
std::optional<IssuedToken> ParseTokenResponse(std::string_view body);

}  // namespace synod::auth
