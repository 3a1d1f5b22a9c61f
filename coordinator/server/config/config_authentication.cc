#include "coordinator/server/config/config_authentication.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/base/absl_view.h"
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

// Subjects are compared as text, with the form that Java's X500Principal.getName() gives them.
std::string WhyNoSubjectMatches(std::string_view subject) {
  constexpr std::array kKeywords = {"CN", "C", "L", "ST", "O", "OU", "STREET", "DC", "UID"};
  if (!access::IsDistinguishedName(subject)) return "it must be a subject such as CN=admin,O=Example";
  while (!subject.empty()) {
    const std::string_view type = subject.substr(0, subject.find('='));
    const size_t begin = std::min(type.size() + 1, subject.size());
    size_t end = begin;
    bool blank_last = false;
    for (; end < subject.size() && subject[end] != ',' && subject[end] != '+'; end += subject[end] == '\\' ? 2 : 1) {
      if (subject[end] == ';' || subject[end] == '"')
        return R"(use commas between attributes, and \, instead of quotes)";
      blank_last = subject[end] == ' ';
    }
    const std::string_view value = subject.substr(begin, end - begin);
    if (type.find(' ') != std::string_view::npos || value.starts_with(' ') || blank_last)
      return "remove the blanks around its commas and equals signs";
    const bool numeric = type.find_first_not_of("0123456789.") == std::string_view::npos && value.starts_with('#');
    if (!numeric && std::find(kKeywords.begin(), kKeywords.end(), type) == kKeywords.end()) {
      return absl::StrCat("a subject has only the keywords ", absl::StrJoin(kKeywords, ", "),
                          ", and OID=#HEX in place of ", Sv(type),
                          "; `synod whoami` with the certificate prints the subject to copy");
    }
    subject.remove_prefix(std::min(end + 1, subject.size()));
  }
  return "";
}

// Interprets RawConfig::authentication.
class AuthenticationReader {
 public:
  explicit AuthenticationReader(RawConfig* raw) : raw_(raw), config_(raw->config), sasl_(raw->config.sasl) {}

  absl::Status Read() {
    sasl_.jaas_file = Value(kJaasFileKey);
    for (const auto& [key, property] : raw_->authentication) {
      if (absl::StartsWith(key, "authProvider.")) config_.external_acls = true;
      if (absl::StartsWith(key, "superUser")) AddSuperUser(access::kSaslScheme, property);
      if (key == kX509SuperUserKey) AddSuperUser(access::kX509Scheme, property);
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
  const Property* Find(const std::string& key) const {
    const auto found = raw_->authentication.find(key);
    return found == raw_->authentication.end() ? nullptr : &found->second;
  }

  std::string Value(const std::string& key) const { return Find(key) == nullptr ? "" : Find(key)->value; }

  void WarnOf(const Property& property, absl::string_view predicate) { Warn(property, predicate, raw_); }

  void AddSuperUser(const char* scheme, const Property& property) {
    config_.policy.super_users.push_back({scheme, property.value});
    const std::string problem = WhyNoClientMatches(config_.policy.super_users.back());
    if (!problem.empty()) WarnOf(property, problem);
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
    if (value != on) return InvalidProperty(*property, absl::StrCat("must be ", allowed));
    if (sasl_.jaas_file.empty()) {
      return InvalidProperty(*property,
                             absl::StrCat("no client could connect, because ", kJaasFileKey, " names no JAAS file"));
    }
    if (!raw_->enforced_schemes.empty() && raw_->enforced_schemes != access::kSaslScheme) {
      WarnOf(*property, "overrides enforce.auth.schemes: only sasl identities are accepted");
    }
    // The key that ZooKeeper obeys is read first, so this is silent if that one is set too.
    if (key == std::string_view(kRequiredSchemeKey) && !raw_->enforce_auth) {
      WarnOf(*property, absl::StrCat("refuses clients without SASL, but ZooKeeper ignores this key and serves them: ",
                                     "remove it to serve them too, or replace it with ", kSaslRequiredKey, "=true"));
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

bool IsLoginKey(const std::string& key) {
  return std::find(kAuthenticationKeys.begin(), kAuthenticationKeys.end(), key) != kAuthenticationKeys.end();
}

std::string WhyNoClientMatches(const access::Identity& identity) {
  if (identity.scheme == access::kSaslScheme && identity.id.find_first_of(",;") != std::string::npos)
    return "matches no user, unless one has a comma or semicolon in its name: it is taken as one name";
  const std::string why = identity.scheme == access::kX509Scheme ? WhyNoSubjectMatches(identity.id) : "";
  return why.empty() ? why : "matches no certificate: " + why;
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
  for (const char* peers : {"QuorumServer", "QuorumLearner"}) {
    if (name == peers || !sections.contains(peers)) continue;
    config->warnings.push_back(absl::StrCat(sasl.jaas_file, ": the section ", peers,
                                            " has no effect: peers do not use SASL; ",
                                            "set sslQuorum=true to authenticate them with certificates"));
  }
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
