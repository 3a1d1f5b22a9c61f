// The options that make the command line use TLS with the ensemble.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/tls/settings.h"

namespace synod::cli {

struct TlsArguments {
  bool enabled = false;
  bool skip_host_name_check = false;
  std::string cacert;
  std::string cacert_password_file;
  std::string cert;
  std::string cert_password_file;
  std::string key;
  std::string client_config;  // a properties file; the other options override it
};

// nullopt: plaintext. Reads `client_config`, and the stores' passwords from the environment.
absl::StatusOr<std::optional<tls::Settings>> TlsSettingsOf(const TlsArguments& arguments);

}  // namespace synod::cli
