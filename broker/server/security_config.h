// The TLS and SASL settings of the listeners, as plain values.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/secret.h"
#include "coordinator/tls/settings.h"

namespace synod::broker::server {

struct MechanismConfig {
  std::string name;                                       // "SCRAM-SHA-256"
  absl::Duration session_max = absl::InfiniteDuration();  // connections.max.reauth.ms
  std::string jaas_key = {};                              // the key that `jaas` is from; empty: the JAAS file applies
  Secret jaas = {};
  std::map<std::string, Secret> keys = {};  // the mechanism's own sasl.* keys, without the listener's prefix
};

struct ListenerSecurityConfig {
  std::optional<tls::Settings> tls;
  std::string principal_rules;  // ssl.principal.mapping.rules
  std::vector<MechanismConfig> mechanisms;
  size_t sasl_frame_bytes_max = 524288;                    // sasl.server.max.receive.size
  absl::Duration failure_delay = absl::Milliseconds(100);  // connection.failed.authentication.delay.ms
};

struct SecurityConfig {
  std::map<std::string, ListenerSecurityConfig> listeners;  // by name; without those that use PLAINTEXT
  std::string inter_broker_mechanism;                       // empty: the inter-broker listener does not use SASL
  // The -D options of KAFKA_OPTS; the keys java.security.auth.login.config and java.security.krb5.conf override them.
  std::map<std::string, std::string> java_properties;
  absl::Duration authentication_timeout = absl::Seconds(10);  // synod.authentication.timeout.ms
  size_t unauthenticated_max = 4096;                          // synod.max.unauthenticated.connections
  size_t unauthenticated_per_address_max = 2048;              // synod.max.unauthenticated.connections.per.ip

  // Empty: the property is not set.
  std::string Java(const std::string& name) const {
    const auto found = java_properties.find(name);
    return found == java_properties.end() ? "" : found->second;
  }
  // Java also takes "=PATH" and a file: URL.
  std::string JavaPath(const std::string& name) const {
    std::string path = Java(name);
    if (path.starts_with('=')) path.erase(0, 1);
    if (path.starts_with("file:")) path.erase(0, path.find(':') + 1);
    return path;
  }
};

// The JAAS section Client.
struct EnsembleLogin {
  std::string user;  // empty: there is none that can be used
  Secret password;
  std::string problem;  // why the section is not used
};

inline constexpr char kJaasFileKey[] = "java.security.auth.login.config";
inline constexpr char kKerberosFileKey[] = "java.security.krb5.conf";

}  // namespace synod::broker::server
