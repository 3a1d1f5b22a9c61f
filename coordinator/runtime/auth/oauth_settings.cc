#include "coordinator/runtime/auth/oauth_settings.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/kafka_entity.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {
namespace {

std::string OAuthOption(const JaasEntry& entry, const std::string& name) {
  const auto option = entry.options.find(name);
  return option == entry.options.end() ? "" : option->second.Reveal();
}

std::string OAuthValue(const OAuthKeys& keys, const char* key) {
  return std::string(absl::StripAsciiWhitespace(keys(key).value_or("")));
}

absl::StatusOr<std::string> RequiredOAuthValue(const OAuthKeys& keys, const char* key, const char* what) {
  std::string value = OAuthValue(keys, key);
  if (value.empty()) return absl::InvalidArgumentError(absl::StrCat("OAUTHBEARER needs ", key, ": set it to ", what));
  return value;
}

absl::Status ReadOAuthDuration(const OAuthKeys& keys, const char* key, absl::Duration unit, int64_t least,
                               absl::Duration* out) {
  const std::string text = OAuthValue(keys, key);
  if (text.empty()) return absl::OkStatus();
  int64_t number = 0;
  if (!absl::SimpleAtoi(text, &number) || number < least)
    return absl::InvalidArgumentError(absl::StrCat(key, "=", Printable(text), ": expected a number from ", least));
  *out = unit * std::min<int64_t>(number, std::numeric_limits<int32_t>::max());
  return absl::OkStatus();
}

// A class of somebody else's would do checks that this program does not know of (A2).
absl::Status CheckOAuthClass(const OAuthKeys& keys, const char* key, std::initializer_list<const char*> classes) {
  const std::string value = OAuthValue(keys, key);
  if (value.empty()) return absl::OkStatus();
  for (const char* name : classes) {
    if (value == absl::StrCat("org.apache.kafka.common.security.oauthbearer.", name)) return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(key, "=", Printable(value),
                                                 ": Java classes cannot be loaded; remove the key to use the built-in ",
                                                 "OAUTHBEARER support with sasl.oauthbearer.*"));
}

// Kafka takes the TLS settings for the identity provider from the JAAS options.
absl::Status ReadOAuthTrust(const JaasEntry& entry, OAuthEndpoint* endpoint) {
  for (const auto& [name, value] : entry.options) {
    if (!name.starts_with("ssl.") || name == "ssl.truststore.location" || name == "ssl.truststore.type") continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the JAAS option ", Printable(name),
        " of OAUTHBEARER is not supported; use only ssl.truststore.location with ssl.truststore.type=\"PEM\""));
  }
  endpoint->ca_file = OAuthOption(entry, "ssl.truststore.location");
  if (endpoint->ca_file.empty()) return absl::OkStatus();
  if (!absl::EqualsIgnoreCase(OAuthOption(entry, "ssl.truststore.type"), "PEM")) {
    return absl::InvalidArgumentError(
        "the trust store of OAUTHBEARER must be a PEM file, with the JAAS option ssl.truststore.type=\"PEM\"");
  }
  if (::access(endpoint->ca_file.c_str(), R_OK) == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("cannot read the trust store of OAUTHBEARER, ", Printable(endpoint->ca_file)));
}

absl::StatusOr<OAuthEndpoint> OAuthEndpointOf(const OAuthKeys& keys, const JaasEntry& entry, const char* key,
                                              const char* what) {
  if (entry.module != "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule") {
    return absl::InvalidArgumentError(
        absl::StrCat("the login module of OAUTHBEARER is ", Printable(entry.module),
                     "; use org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"));
  }
  SYNOD_RETURN_IF_ERROR(CheckOAuthClass(keys, "sasl.login.class", {"internals.OAuthBearerRefreshingLogin"}));
  SYNOD_RETURN_IF_ERROR(
      CheckOAuthClass(keys, "sasl.login.callback.handler.class",
                      {"OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler"}));
  OAuthEndpoint endpoint;
  SYNOD_ASSIGN_OR_RETURN(endpoint.url, RequiredOAuthValue(keys, key, what));
  const std::string& url = endpoint.url;
  if (!url.starts_with("https://") && !url.starts_with("http://") && !url.starts_with("file:/"))
    return absl::InvalidArgumentError(absl::StrCat(key, " must begin with https://, http:// or file:/"));
  if (!endpoint.is_file() && url.find('@') < url.find('/', url.find("//") + 2))
    return absl::InvalidArgumentError(absl::StrCat(key, " must not hold a user name or password"));
  constexpr absl::Duration kMs = absl::Milliseconds(1);
  SYNOD_RETURN_IF_ERROR(ReadOAuthDuration(keys, "sasl.login.connect.timeout.ms", kMs, 1, &endpoint.connect_timeout));
  SYNOD_RETURN_IF_ERROR(ReadOAuthDuration(keys, "sasl.login.read.timeout.ms", kMs, 1, &endpoint.read_timeout));
  SYNOD_RETURN_IF_ERROR(ReadOAuthTrust(entry, &endpoint));
  return endpoint;
}

absl::Status CheckKeySetFile(const OAuthEndpoint& file) {
  const absl::StatusOr<std::string> text = ReadOAuthEndpoint(file);
  const absl::StatusOr<SigningKeys> keys = text.ok() ? SigningKeys::Parse(*text) : text.status();
  if (keys.ok() && keys->size() > 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("sasl.oauthbearer.jwks.endpoint.url=", file.Shown(), ": ",
                   keys.ok() ? "it has no signing key of RSA (2048 bits or more) or EC" : keys.status().message()));
}

}  // namespace

absl::StatusOr<OAuthServerSettings> ReadOAuthServerSettings(const OAuthKeys& keys, const JaasEntry& entry) {
  SYNOD_RETURN_IF_ERROR(
      CheckOAuthClass(keys, "sasl.server.callback.handler.class",
                      {"OAuthBearerValidatorCallbackHandler", "secured.OAuthBearerValidatorCallbackHandler"}));
  SYNOD_RETURN_IF_ERROR(
      CheckOAuthClass(keys, "sasl.oauthbearer.jwt.validator.class", {"DefaultJwtValidator", "BrokerJwtValidator"}));
  OAuthServerSettings settings;
  KeyCacheSettings& cache = settings.keys;
  TokenRules& rules = settings.rules;
  SYNOD_ASSIGN_OR_RETURN(cache.endpoint,
                         OAuthEndpointOf(keys, entry, "sasl.oauthbearer.jwks.endpoint.url",
                                         "the URL of the signing keys; unsigned tokens are never accepted"));
  SYNOD_ASSIGN_OR_RETURN(rules.issuer,
                         RequiredOAuthValue(keys, "sasl.oauthbearer.expected.issuer", "the tokens' claim iss"));
  const std::string audiences = OAuthValue(keys, "sasl.oauthbearer.expected.audience");
  for (const std::string_view field : parts::Fields(audiences, ',')) {
    const absl::string_view audience = absl::StripAsciiWhitespace(Sv(field));
    if (!audience.empty()) rules.audiences.emplace_back(audience);
  }
  if (rules.audiences.empty()) {
    return absl::InvalidArgumentError(
        "OAUTHBEARER needs sasl.oauthbearer.expected.audience: set it to the tokens' claim aud");
  }
  if (std::string claim = OAuthValue(keys, "sasl.oauthbearer.sub.claim.name"); !claim.empty())
    rules.subject_claim = std::move(claim);
  constexpr absl::Duration kMs = absl::Milliseconds(1);
  SYNOD_RETURN_IF_ERROR(
      ReadOAuthDuration(keys, "sasl.oauthbearer.clock.skew.seconds", absl::Seconds(1), 0, &rules.clock_skew));
  SYNOD_RETURN_IF_ERROR(ReadOAuthDuration(keys, "sasl.oauthbearer.jwks.endpoint.refresh.ms", kMs, 1, &cache.refresh));
  SYNOD_RETURN_IF_ERROR(
      ReadOAuthDuration(keys, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", kMs, 1, &cache.backoff));
  SYNOD_RETURN_IF_ERROR(
      ReadOAuthDuration(keys, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", kMs, 1, &cache.backoff_max));
  if (cache.endpoint.is_file()) SYNOD_RETURN_IF_ERROR(CheckKeySetFile(cache.endpoint));
  return settings;
}

absl::StatusOr<OAuthClientSettings> ReadOAuthClientSettings(const OAuthKeys& keys, const JaasEntry& entry) {
  SYNOD_RETURN_IF_ERROR(CheckOAuthClass(keys, "sasl.oauthbearer.jwt.retriever.class",
                                        {"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"}));
  OAuthClientSettings settings;
  SYNOD_ASSIGN_OR_RETURN(settings.endpoint, OAuthEndpointOf(keys, entry, "sasl.oauthbearer.token.endpoint.url",
                                                            "the URL at which this broker gets its own tokens"));
  constexpr std::string_view kExtension = "extension_";
  for (const auto& [option, value] : entry.options) {
    if (!option.starts_with(kExtension)) continue;
    const std::string name = option.substr(kExtension.size());
    if (name.empty() || name == "auth" || !std::all_of(name.begin(), name.end(), absl::ascii_isalpha) ||
        value.Reveal().find('\x01') != std::string::npos)
      return absl::InvalidArgumentError(absl::StrCat("the JAAS option ", Printable(option), " is no valid extension"));
    settings.extensions[name] = value;
  }
  if (settings.endpoint.is_file()) return settings;
  const auto setting = [&](const char* key, const char* option) {
    const std::string value = OAuthValue(keys, key);
    return value.empty() ? OAuthOption(entry, option) : value;
  };
  std::string id = setting("sasl.oauthbearer.client.credentials.client.id", "clientId");
  std::string secret = setting("sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
  if (id.empty() || secret.empty())
    return absl::InvalidArgumentError("OAUTHBEARER between brokers needs the JAAS options clientId and clientSecret");
  if (absl::EqualsIgnoreCase(OAuthValue(keys, "sasl.oauthbearer.header.urlencode"), "true")) {
    id = PercentEncode(id);
    secret = PercentEncode(secret);
  }
  settings.post.authorization = Secret("Basic " + absl::Base64Escape(absl::StrCat(id, ":", secret)));
  settings.post.form = "grant_type=client_credentials";
  if (const std::string scope = setting("sasl.oauthbearer.scope", "scope"); !scope.empty())
    absl::StrAppend(&settings.post.form, "&scope=", PercentEncode(scope));
  return settings;
}

}  // namespace synod::auth
