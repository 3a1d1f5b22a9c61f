#include "broker/server/config_jvm.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/kerberos.h"

namespace synod::broker::server {
namespace {

// Options that restrict algorithms or add checks in Java, and that have no counterpart here.
constexpr const char* kUnreadJvmPrefixes[] = {"jdk.tls.", "jdk.certpath.", "java.security.properties",
                                              "java.security.policy", "java.security.manager"};

absl::Status TakeLoginEntries(const std::vector<auth::JaasEntry>& entries, EnsembleLogin* login) {
  for (const auth::JaasEntry& entry : entries) {
    if (auth::IsKerberosEntry(entry)) {
      return absl::InvalidArgumentError(
          "it asks for Kerberos, but brokers reach the ensemble over gRPC, which has no Kerberos login; identify the "
          "broker by a certificate (zookeeper.ssl.keystore.location), and admit it with "
          "enforce.auth.schemes=sasl,x509");
    }
  }
  const auth::JaasEntry& entry = entries.front();
  if (entry.module != "org.apache.zookeeper.server.auth.DigestLoginModule" &&
      entry.module != "org.apache.kafka.common.security.plain.PlainLoginModule" &&
      entry.module != "org.apache.kafka.common.security.scram.ScramLoginModule") {
    return absl::InvalidArgumentError(
        absl::StrCat("the login module ", entry.module,
                     " is not supported; use org.apache.zookeeper.server.auth.DigestLoginModule"));
  }
  const auto user = entry.options.find("username"), password = entry.options.find("password");
  if (user == entry.options.end() || password == entry.options.end())
    return absl::InvalidArgumentError("it needs the options username and password");
  if (user->second.empty() || absl::StrContains(user->second.Reveal(), ':'))
    return absl::InvalidArgumentError("the username must not be empty or contain a colon");
  login->user = user->second.Reveal();
  login->password = password->second;
  return absl::OkStatus();
}

absl::Status ReadEnsembleLogin(const Surroundings& surroundings, const std::string& name, RawConfig* raw) {
  const SecurityConfig& security = raw->config.security;
  auth::JaasProperties properties = security.java_properties;
  if (const std::optional<std::string> home = surroundings.variable("HOME")) properties.emplace("user.home", *home);
  const std::string path = security.JavaPath(kJaasFileKey);
  SYNOD_ASSIGN_OR_RETURN(const std::string text, surroundings.read_file(path));
  absl::StatusOr<auth::JaasSections> sections = auth::ParseJaasFile(text, properties);
  if (!sections.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", sections.status().message()));
  const std::vector<auth::JaasEntry>& entries = (*sections)[name];
  if (entries.empty() && name == "Client") return absl::OkStatus();
  if (entries.empty()) return absl::InvalidArgumentError(absl::StrCat(path, " has no such section"));
  raw->used.insert(kJaasFileKey);
  return TakeLoginEntries(entries, &raw->config.ensemble_login);
}

}  // namespace

void ReadJvmSettings(const Surroundings& surroundings, RawConfig* raw) {
  SecurityConfig& security = raw->config.security;
  security.java_properties = auth::JvmProperties(surroundings.variable("KAFKA_OPTS").value_or(""));
  for (const auto& [name, value] : security.java_properties) {
    for (const char* prefix : kUnreadJvmPrefixes) {
      if (!name.starts_with(prefix)) continue;
      raw->config.warnings.push_back(absl::StrCat("-D", Printable(name),
                                                  " in KAFKA_OPTS has no effect; restrict TLS with ",
                                                  "ssl.enabled.protocols and ssl.cipher.suites"));
    }
  }
  for (const char* key : {kJaasFileKey, kKerberosFileKey}) {
    if (const Property* property = raw->Find(key)) security.java_properties[key] = property->value;
  }
  if (security.JavaPath(kJaasFileKey).empty() ||
      absl::EqualsIgnoreCase(security.Java("zookeeper.sasl.client"), "false"))
    return;
  std::string name = security.Java("zookeeper.sasl.clientconfig");
  if (name.empty()) name = "Client";
  const absl::Status status = ReadEnsembleLogin(surroundings, name, raw);
  if (status.ok()) return;
  // The broker then has fewer rights, not more. If it needs them, the start fails with this text.
  std::string& problem = raw->config.ensemble_login.problem;
  problem = Printable(absl::StrCat("the JAAS section ", name, " is not used: ", status.message()));
  raw->config.warnings.push_back(problem);
}

absl::Status ApplyJvmTls(const SecurityConfig& security, tls::Settings* settings) {
  if (const std::string path = security.Java("javax.net.ssl.trustStore");
      !path.empty() && settings->trust_store.empty()) {
    settings->trust_store = {.key = "-Djavax.net.ssl.trustStore",
                             .path = path,
                             .password = Secret(security.Java("javax.net.ssl.trustStorePassword"))};
  }
  if (absl::EqualsIgnoreCase(security.Java("com.sun.net.ssl.checkRevocation"), "true") &&
      settings->revocation_lists.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("-Dcom.sun.net.ssl.checkRevocation=true in KAFKA_OPTS: revocation lists are not downloaded; set ",
                     settings->revocation_lists.key, " to a file with the authorities' revocation lists"));
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::server
