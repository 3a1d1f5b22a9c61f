#include "coordinator/server/config/config_authentication.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/zookeeper_login.h"

namespace synod::server {
namespace {

constexpr char kX509Provider[] = "org.apache.zookeeper.server.auth.X509AuthenticationProvider";
constexpr char kSaslProvider[] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
constexpr char kX509SuperUserKey[] = "X509AuthenticationProvider.superUser";
constexpr char kJaasFileKey[] = "java.security.auth.login.config";
constexpr char kSaslSectionKey[] = "sasl.serverconfig";
constexpr char kSaslRequiredKey[] = "sessionRequireClientSASLAuth";
constexpr char kRequiredSchemeKey[] = "requireClientAuthScheme";

constexpr std::array kAuthenticationKeys = {kX509SuperUserKey,
                                            kJaasFileKey,
                                            kSaslSectionKey,
                                            kSaslRequiredKey,
                                            kRequiredSchemeKey,
                                            "java.security.krb5.conf",
                                            "superUser",
                                            "SASLAuthenticationProvider.superPassword",
                                            "allowSaslFailedClients",
                                            "kerberos.removeHostFromPrincipal",
                                            "kerberos.removeRealmFromPrincipal",
                                            "security.auth_to_local"};

// Interprets RawConfig::authentication.
class AuthenticationReader {
 public:
  explicit AuthenticationReader(RawConfig* raw) : raw_(raw), config_(raw->config), sasl_(raw->config.sasl) {}

  absl::Status Read() {
    AddJvmProperties();
    sasl_.jaas_file = Value(kJaasFileKey);
    for (const auto& [key, property] : raw_->authentication) {
      if (absl::StartsWith(key, "authProvider.")) config_.external_acls = true;
      if (absl::StartsWith(key, "superUser"))
        config_.policy.super_users.push_back({access::kSaslScheme, property.value});
      if (key == kX509SuperUserKey) AddX509SuperUser(property);
    }
    sasl_.section = Value(kSaslSectionKey);
    sasl_.allow_failed_clients = absl::EqualsIgnoreCase(Value("allowSaslFailedClients"), "true");
    sasl_.login.kerberos.config_file = Value("java.security.krb5.conf");
    sasl_.login.auth_to_local = Value("security.auth_to_local");
    sasl_.login.remove_host = RemovesPart("kerberos.removeHostFromPrincipal");
    sasl_.login.remove_realm = RemovesPart("kerberos.removeRealmFromPrincipal");
    sasl_.login.super_password = Secret(Value("SASLAuthenticationProvider.superPassword"));
    SYNOD_RETURN_IF_ERROR(RequireSasl(kSaslRequiredKey, "true", "true or false"));
    SYNOD_RETURN_IF_ERROR(RequireSasl(kRequiredSchemeKey, "sasl", "sasl"));
    if (sasl_.jaas_file.empty()) WarnOfUnusedKeys();
    return absl::OkStatus();
  }

 private:
  // ZooKeeper's users set these keys as system properties. The other system properties are not read.
  void AddJvmProperties() {
    for (const auto& [name, value] : sasl_.jvm_properties) {
      if (!absl::StartsWith(name, "zookeeper.") && !absl::StartsWith(name, "java.security.")) continue;
      const std::string key = CanonicalKey(name);
      if (IsAuthenticationKey(key, value) ||
          std::find(kAuthenticationKeys.begin(), kAuthenticationKeys.end(), key) != kAuthenticationKeys.end()) {
        raw_->authentication.try_emplace(key, Property{.key = name, .value = value});
      } else if (absl::StartsWith(name, "zookeeper.") && !raw_->given.contains(key)) {
        config_.warnings.push_back(
            absl::StrCat("-D", name, " in SERVER_JVMFLAGS or JVMFLAGS has no effect: set the key in this file"));
      }
    }
  }

  const Property* Find(const std::string& key) const {
    const auto found = raw_->authentication.find(key);
    return found == raw_->authentication.end() ? nullptr : &found->second;
  }

  std::string Value(const std::string& key) const { return Find(key) == nullptr ? "" : Find(key)->value; }

  bool InFile(const Property& property) const { return raw_->given.contains(CanonicalKey(property.key)); }

  void WarnOf(const Property& property, absl::string_view predicate) {
    if (InFile(property)) return Warn(property, predicate, raw_);
    config_.warnings.push_back(absl::StrCat("-D", property.key, " in SERVER_JVMFLAGS or JVMFLAGS ", predicate));
  }

  absl::Status Invalid(const Property& property, absl::string_view problem) const {
    if (InFile(property)) return InvalidProperty(property, problem);
    return absl::InvalidArgumentError(absl::StrCat("-D", property.key, " in SERVER_JVMFLAGS or JVMFLAGS: ", problem));
  }

  void AddX509SuperUser(const Property& property) {
    config_.policy.super_users.push_back({access::kX509Scheme, property.value});
    if (!access::IsDistinguishedName(property.value)) {
      WarnOf(property, "matches no certificate: it must be a subject such as CN=admin,O=Example");
    }
  }

  // ZooKeeper takes only "true" in lowercase. Taking more would change the identities that existing ACLs name.
  bool RemovesPart(const char* key) {
    const Property* property = Find(key);
    if (property == nullptr || property->value == "false") return false;
    if (property->value != "true") WarnOf(*property, "is taken as false: it must be true or false, in lowercase");
    return property->value == "true";
  }

  // As in ZooKeeper, this replaces enforce.auth.schemes.
  absl::Status RequireSasl(const char* key, const char* on, const char* allowed) {
    const Property* property = Find(key);
    if (property == nullptr) return absl::OkStatus();
    const std::string value = absl::AsciiStrToLower(property->value);
    if (value == "false" || value == "no") return absl::OkStatus();
    if (value != on) return Invalid(*property, absl::StrCat("must be ", allowed));
    if (sasl_.jaas_file.empty()) {
      return Invalid(*property, absl::StrCat("no client could connect, because ", kJaasFileKey, " names no JAAS file"));
    }
    if (!raw_->enforced_schemes.empty() && raw_->enforced_schemes != access::kSaslScheme) {
      WarnOf(*property, "overrides enforce.auth.schemes: only sasl identities are accepted");
    }
    raw_->enforce_auth = true;
    raw_->enforced_schemes = access::kSaslScheme;
    return absl::OkStatus();
  }

  void WarnOfUnusedKeys() {
    for (const auto& [key, property] : raw_->authentication) {
      if (key == kX509SuperUserKey || key == kSaslRequiredKey || key == kJaasFileKey) continue;
      if (property.value == kX509Provider) continue;
      WarnOf(property, absl::StrCat(property.value == kSaslProvider ? "only allows sasl ACLs" : "has no effect",
                                    ": SASL is off, because ", kJaasFileKey, " names no JAAS file"));
    }
  }

  RawConfig* const raw_;
  ServerConfig& config_;
  SaslConfig& sasl_;
};

}  // namespace

void AddAuthenticationKeys(RawConfig* raw, runtime::Setters* setters) {
  for (const char* key : kAuthenticationKeys) {
    setters->emplace(key, [raw, key](const Property& property, runtime::Dialect) {
      raw->authentication.insert_or_assign(key, property);
      return absl::OkStatus();
    });
  }
}

bool IsAuthenticationKey(const std::string& key, const std::string& value) {
  if (absl::StartsWith(key, "authProvider.")) return value == kX509Provider || value == kSaslProvider;
  return absl::StartsWith(key, "superUser.");
}

absl::Status CompleteAuthentication(RawConfig* raw) { return AuthenticationReader(raw).Read(); }

absl::Status LoadSaslMechanism(ServerConfig* config) {
  SaslConfig& sasl = config->sasl;
  auth::JaasProperties properties = std::exchange(sasl.jvm_properties, {});
  if (sasl.jaas_file.empty()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(auth::JaasSections sections, auth::ReadJaasFile(sasl.jaas_file, properties));
  const std::string name = sasl.section.empty() ? "Server" : sasl.section;
  const std::vector<auth::JaasEntry>& entries = sections[name];
  if (entries.empty()) {
    const std::string problem = absl::StrCat(sasl.jaas_file, " has no login module in a section \"", name, "\"");
    const std::vector<std::string>& enforced = config->policy.schemes;
    if (!sasl.section.empty() || std::find(enforced.begin(), enforced.end(), access::kSaslScheme) != enforced.end()) {
      return absl::InvalidArgumentError(problem);
    }
    config->warnings.push_back(absl::StrCat("SASL is off: ", problem));
    return absl::OkStatus();
  }
  absl::StatusOr<auth::ZooKeeperLogin> login = auth::MakeZooKeeperLogin(entries, sasl.login, &config->warnings);
  if (!login.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(sasl.jaas_file, ": section ", name, ": ", login.status().message()));
  }
  sasl.mechanism = *std::move(login);
  config->external_acls = true;
  return absl::OkStatus();
}

}  // namespace synod::server
