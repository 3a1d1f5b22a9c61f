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
  // The keys java.security.auth.login.config and java.security.krb5.conf, if they are given.
  std::map<std::string, std::string> java_properties;
  absl::Duration authentication_timeout = absl::Seconds(10);  // synod.authentication.timeout.ms
  size_t unauthenticated_max = 4096;                          // synod.max.unauthenticated.connections
  size_t unauthenticated_per_address_max = 2048;              // synod.max.unauthenticated.connections.per.ip
};

inline constexpr char kJaasFileKey[] = "java.security.auth.login.config";
inline constexpr char kKerberosFileKey[] = "java.security.krb5.conf";

}  // namespace synod::broker::server
