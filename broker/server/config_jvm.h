// The -D options in KAFKA_OPTS that concern security, and the JAAS section with which a broker logs in to the ensemble.
#pragma once

#include "absl/status/status.h"
#include "broker/server/config_keys.h"
#include "broker/server/config_surroundings.h"
#include "coordinator/tls/settings.h"

namespace synod::broker::server {

// Sets config.security.java_properties from KAFKA_OPTS and the file's java.security.* keys, and config.ensemble_login
// from the JAAS file.
void ReadJvmSettings(const Surroundings& surroundings, RawConfig* raw);

// Applies what the JVM's options say about all TLS connections: the default trust store, and revocation checks.
absl::Status ApplyJvmTls(const SecurityConfig& security, tls::Settings* settings);

}  // namespace synod::broker::server
