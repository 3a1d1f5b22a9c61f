#include "broker/server/config_admin.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "broker/server/config_jvm.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kAdminClientAuth[] = "synod.admin.ssl.client.auth";

const Property* UseAdminKey(const std::string& key, RawConfig* raw) {
  raw->used.insert(key);
  return raw->Find(key);
}

absl::Status CompleteAdminTls(RawConfig* raw) {
  const tls::Lookup lookup = [raw](const std::string& key) -> std::optional<std::string> {
    const Property* property = UseAdminKey("synod.admin." + key, raw);
    // What Kafka's clients must present would lock probes out.
    if (property == nullptr && key != "ssl.client.auth") property = UseAdminKey(key, raw);
    return property == nullptr ? std::nullopt : std::optional(property->value);
  };
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadKafkaSettings("admin", lookup));
  const Property* client_auth = raw->Find(kAdminClientAuth);
  // Without a trust store any certificate from a public authority would yield an identity.
  if (settings.trust_store.empty() && settings.client_auth != tls::ClientAuth::kNone)
    return InvalidProperty(*client_auth, "needs a trust store: set synod.admin.ssl.truststore.location");
  if (client_auth == nullptr && !settings.trust_store.empty()) settings.client_auth = tls::ClientAuth::kWant;
  // Only now, because the JVM's trust store often holds the public authorities too.
  SYNOD_RETURN_IF_ERROR(ApplyJvmTls(raw->config.security, &settings));
  raw->config.admin_tls = std::move(settings);
  return absl::OkStatus();
}

}  // namespace

absl::Status CompleteAdminSecurity(RawConfig* raw) {
  BrokerConfig& config = raw->config;
  if (!config.admin_enabled) return absl::OkStatus();
  if (const Property* enable = UseAdminKey("synod.admin.ssl.enable", raw)) {
    SYNOD_ASSIGN_OR_RETURN(const bool enabled, runtime::ParseBoolean(*enable, kDialect));
    if (enabled) SYNOD_RETURN_IF_ERROR(CompleteAdminTls(raw));
  }
  const Property* client_auth = raw->Find(kAdminClientAuth);
  if (!config.admin_tls && client_auth != nullptr && absl::AsciiStrToLower(client_auth->value) == "required")
    return InvalidProperty(*client_auth, "needs HTTPS: set synod.admin.ssl.enable=true");
  const Property* users = UseAdminKey("synod.admin.users", raw);
  const bool secured = users != nullptr || config.admin_tls || config.options.authorizer ||
                       std::any_of(config.listeners.begin(), config.listeners.end(),
                                   [](const Listener& listener) { return listener.protocol != "PLAINTEXT"; });
  if (secured) config.admin_users.emplace();
  if (users == nullptr) return absl::OkStatus();
  for (const absl::string_view user : absl::StrSplit(users->value, ';', absl::SkipWhitespace())) {
    config.admin_users->emplace_back(absl::StripPrefix(absl::StripAsciiWhitespace(user), "User:"));
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::server
