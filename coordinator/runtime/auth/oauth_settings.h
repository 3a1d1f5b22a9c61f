// Reads Kafka's sasl.oauthbearer.* settings. Opens no socket.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/oauth_endpoint.h"
#include "coordinator/runtime/auth/oauth_key_cache.h"
#include "coordinator/runtime/auth/oauth_token.h"

namespace synod::auth {

// The value of a key such as "sasl.oauthbearer.expected.issuer" for one listener.
using OAuthKeys = std::function<std::optional<std::string>(std::string_view key)>;

struct OAuthServerSettings {
  KeyCacheSettings keys;
  TokenRules rules;
};

// The client-credentials grant (RFC 6749, 4.4), or a file that holds a token.
struct OAuthClientSettings {
  OAuthEndpoint endpoint;
  OAuthPost post;
  std::map<std::string, Secret> extensions;
};

// InvalidArgument names the key: one that is missing or malformed, or a callback handler that is not Kafka's own. A
// `file:` key set is read, and must have a usable key.
absl::StatusOr<OAuthServerSettings> ReadOAuthServerSettings(const OAuthKeys& keys, const JaasEntry& entry);
absl::StatusOr<OAuthClientSettings> ReadOAuthClientSettings(const OAuthKeys& keys, const JaasEntry& entry);

}  // namespace synod::auth
