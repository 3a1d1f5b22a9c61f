#include "coordinator/server/config_authentication.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "coordinator/access/external_schemes.h"

namespace synod::server {
namespace {

constexpr char kX509Provider[] = "org.apache.zookeeper.server.auth.X509AuthenticationProvider";
constexpr char kX509SuperUserKey[] = "X509AuthenticationProvider.superUser";

// Whether a client listener takes TLS.
bool AsksForClientTls(const ServerConfig& config) {
  return std::any_of(config.given.begin(), config.given.end(), [](const auto& line) {
    const std::string key = CanonicalKey(line.first);
    const std::string value = absl::AsciiStrToLower(line.second);
    if (key == "secureClientPort") return value != "0" && value != "-1";
    return key == "client.portUnification" && (value == "true" || value == "yes");
  });
}

}  // namespace

bool IsAuthenticationKey(const std::string& key, const std::string& value) {
  if (absl::StartsWith(key, "authProvider.")) return value == kX509Provider;
  return key == kX509SuperUserKey;
}

absl::Status CompleteAuthentication(RawConfig* raw) {
  ServerConfig& config = raw->config;
  config.external_acls = AsksForClientTls(config);
  for (const auto& [key, property] : raw->authentication) {
    if (absl::StartsWith(key, "authProvider.")) config.external_acls = true;
    if (key != kX509SuperUserKey) continue;
    config.policy.super_users.push_back({access::kX509Scheme, property.value});
    if (!access::IsDistinguishedName(property.value)) {
      Warn(property, "matches no certificate: it must be a subject such as CN=admin,O=Example", raw);
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::server
