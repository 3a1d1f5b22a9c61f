// Where a schema registry is, and how to authenticate to it: the properties of Confluent's clients.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"
#include "coordinator/client/tls_options.h"

namespace synod::schemas {

struct RegistryConfig {
  std::vector<std::string> urls;  // tried in turn; without credentials or a trailing slash
  Secret authorization;           // the header's value; empty: none
  client::TlsContext tls;         // null: the system's certificate authorities
  bool verify_host_name = true;
};

// `source` is a URL, or a file with schema.registry.url. Opens no connection. An error shows no credentials.
absl::StatusOr<RegistryConfig> ReadRegistryConfig(const std::string& source);

}  // namespace synod::schemas
