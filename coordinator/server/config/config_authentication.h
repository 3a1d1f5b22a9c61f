// The keys of the schemes x509 and sasl: authentication providers, super users and SASL (A8, A10).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {

// These keys are collected in RawConfig::authentication, and interpreted together.
void AddAuthenticationKeys(RawConfig* raw, runtime::Setters* setters);
// Whether AddAuthenticationKeys adds the canonical `key`.
bool IsLoginKey(const std::string& key);
// Whether the line belongs there although it has no setter: superUser.NAME and authProvider.NAME. `key` is canonical.
bool IsAuthenticationKey(const std::string& key, const std::string& value);

// For an x509 or sasl identity in a form that no client can have: "matches no ...", with the reason. Otherwise empty.
std::string WhyNoClientMatches(const access::Identity& identity);

// Sets config.sasl, the super users and what sessionRequireClientSASLAuth enforces. Reads no file.
absl::Status CompleteAuthentication(RawConfig* raw);

// Sets config->sasl.mechanism from the JAAS file, if one is named. Reads it and the keytab, but opens no socket.
absl::Status LoadSaslMechanism(ServerConfig* config);

}  // namespace synod::server
