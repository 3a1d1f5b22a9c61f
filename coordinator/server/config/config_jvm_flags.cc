#include "coordinator/server/config/config_jvm_flags.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/config/config_authentication.h"

namespace synod::server {
namespace {

bool HasAnyPrefix(std::string_view name, std::initializer_list<std::string_view> prefixes) {
  return std::any_of(prefixes.begin(), prefixes.end(), [&](std::string_view one) { return name.starts_with(one); });
}

bool IsZooKeeperProperty(const std::string& name) {
  return HasAnyPrefix(name, {"zookeeper.", "jute.maxbuffer", "readonlymode.enabled", "znode.container."}) ||
         (name.starts_with("java.") && IsLoginKey(name));
}

bool IsJavaSecurityProperty(const std::string& name) {
  return HasAnyPrefix(name, {"java.security.", "javax.net.ssl.", "jdk.tls.", "com.sun.net.ssl."});
}

// By canonical key. skipACL and admin.serverAddress are left out: their defaults are the closed ones.
bool IsObeyedAsFlag(const std::string& key) {
  return IsLoginKey(key) || TlsKeys::Covers(key) ||
         HasAnyPrefix(key,
                      {"enforce.auth", "adminUsers", "authProvider.", "DigestAuthenticationProvider.", "superUser.",
                       "quorum.auth.", "4lw.commands.whitelist", "audit.enable", "audit.file", "client.portUnification",
                       "admin.enableServer", "admin.forceHttps", "admin.needClientAuth", "admin.portUnification"});
}

// Whether only a server reads the key, and the value closes something that is open by default.
bool AsksForProtection(const std::string& key, const std::string& value) {
  constexpr std::pair<const char*, const char*> kProtections[] = {{"enforce.auth.enabled", "true"},
                                                                  {"sessionRequireClientSASLAuth", "true"},
                                                                  {"requireClientAuthScheme", "sasl"},
                                                                  {"sslQuorum", "true"},
                                                                  {"quorum.auth.enableSasl", "true"},
                                                                  {"quorum.auth.learnerRequireSasl", "true"},
                                                                  {"quorum.auth.serverRequireSasl", "true"},
                                                                  {"admin.forceHttps", "true"},
                                                                  {"admin.needClientAuth", "true"},
                                                                  {"admin.enableServer", "false"},
                                                                  {"audit.enable", "true"},
                                                                  {"DigestAuthenticationProvider.enabled", "false"}};
  for (const auto& [protection, on] : kProtections) {
    if (key == protection) return absl::EqualsIgnoreCase(value, on);
  }
  if (key == "enforce.auth.identities" || key == "adminUsers") return !value.empty();
  if (key.starts_with("authProvider.")) return !value.starts_with("org.apache.zookeeper.");
  return key == "4lw.commands.whitelist" && value != "*";
}

// A flag that is not applied, but would narrow what a TLS endpoint accepts. Its keys begin with `prefix`.
absl::Status CheckJavaTlsDefaults(const Property& flag, const std::string& prefix, const tls::Settings& settings,
                                  const RawConfig& raw) {
  if (flag.key == "javax.net.ssl.trustStore" && settings.trust_store.empty()) {
    return InvalidProperty(flag, absl::StrCat("Java's default trust store is not used, so every public certificate ",
                                              "authority would be trusted; set ", prefix, "trustStore.location"));
  }
  const std::string property = "zookeeper." + prefix;
  if (flag.key == property + "trustStore.location" && settings.trust_store.empty()) {
    return InvalidProperty(flag, absl::StrCat("every public certificate authority would be trusted; set ", prefix,
                                              "trustStore.location in this file"));
  }
  const bool own_names = flag.key == property + "clientHostnameVerification" &&
                         absl::EqualsIgnoreCase(flag.value, "true") && !settings.verify_client_host_name;
  if (own_names || flag.key == property + "server.trustStore.location") {
    return InvalidProperty(flag, absl::StrCat("more clients would be accepted than it asks for; set ",
                                              CanonicalKey(flag.key), " in this file"));
  }
  const bool revocation =
      flag.key == "com.sun.net.ssl.checkRevocation" || flag.key == property + "crl" || flag.key == property + "ocsp";
  const bool asked =
      (revocation && absl::EqualsIgnoreCase(flag.value, "true")) || flag.key == property + "crl.location";
  if (asked && !raw.given.contains(prefix + "crl") && !raw.given.contains(prefix + "crl.location")) {
    return InvalidProperty(flag, absl::StrCat("revoked certificates would be accepted; set ", prefix, "crl.location"));
  }
  return absl::OkStatus();
}

absl::Status CheckTlsEndpoints(const Property& flag, const RawConfig& raw) {
  const std::optional<tls::Settings>& clients = raw.config.listener_security.client;
  if (clients && clients->client_auth != tls::ClientAuth::kNone)
    SYNOD_RETURN_IF_ERROR(CheckJavaTlsDefaults(flag, "ssl.", *clients, raw));
  if (!raw.config.peer_tls.enabled()) return absl::OkStatus();
  return CheckJavaTlsDefaults(flag, "ssl.quorum.", raw.config.peer_tls.settings, raw);
}

}  // namespace

auth::JaasProperties JvmPropertiesOfScript(std::string_view script) {
  std::string words;
  for (const absl::string_view line : absl::StrSplit(Sv(script), '\n')) {
    if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(line), "#")) continue;
    absl::StrAppend(&words, absl::StrReplaceAll(line, {{"\"", " "}, {"'", " "}, {"\\", " "}, {"=-D", " -D"}}), " ");
  }
  return auth::JvmProperties(words);
}

std::vector<Property> ObeyedJvmFlags(RawConfig* raw) {
  std::vector<Property> obeyed;
  for (const auto& [name, value] : raw->config.sasl.jvm_properties) {
    const std::string key = CanonicalKey(name);
    if (raw->given.contains(key)) continue;
    Property flag{.line = runtime::kJvmFlagLine, .key = name, .value = value};
    if (!IsZooKeeperProperty(name)) {
      if (IsJavaSecurityProperty(name)) Warn(flag, "has no effect: there is no Java virtual machine", raw);
    } else if (IsObeyedAsFlag(key)) {
      obeyed.push_back(std::move(flag));
    } else {
      Warn(flag, "has no effect: set the key in this file", raw);
    }
  }
  return obeyed;
}

absl::Status CheckIgnoredJvmFlags(const UnreadJvmFlags& unread, RawConfig* raw) {
  const ServerConfig& config = raw->config;
  for (const auto& [name, value] : config.sasl.jvm_properties) {
    if (raw->given.contains(CanonicalKey(name))) continue;
    const Property flag{.line = runtime::kJvmFlagLine, .key = name, .value = value};
    if (IsZooKeeperProperty(name) && AsksForProtection(CanonicalKey(name), value))
      return InvalidProperty(flag, "ZooKeeper and Synod read this key only from the file; set it there");
    SYNOD_RETURN_IF_ERROR(CheckTlsEndpoints(flag, *raw));
  }
  for (const auto& [place, properties] : unread) {
    for (const auto& [name, value] : properties) {
      const std::string key = CanonicalKey(name);
      if (!IsZooKeeperProperty(name) && !IsJavaSecurityProperty(name)) continue;
      if (raw->given.contains(key) || config.sasl.jvm_properties.contains(name)) continue;
      const std::string ignored =
          absl::StrCat("-D", name, " in ", place, " has no effect: only SERVER_JVMFLAGS and JVMFLAGS are read");
      if (AsksForProtection(key, value)) {
        return absl::InvalidArgumentError(
            absl::StrCat(ignored, ". It asks for a protection, so set ", key, " in this file"));
      }
      const absl::Status tls = CheckTlsEndpoints({.line = runtime::kJvmFlagLine, .key = name, .value = value}, *raw);
      if (!tls.ok()) return absl::InvalidArgumentError(absl::StrCat(ignored, ". ", tls.message()));
      raw->config.warnings.push_back(ignored);
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::server
