#include "coordinator/cli/tls_arguments.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/client_properties.h"

namespace synod::cli {
namespace {

// Kafka's tools and ZooKeeper's spell the same settings differently.
absl::StatusOr<std::optional<tls::Settings>> ReadClientConfig(const std::string& path, bool enabled) {
  SYNOD_ASSIGN_OR_RETURN(const auto file, kafka::ClientProperties::Read(path));
  const bool kafka = file.HasKeyWithPrefix("zookeeper.ssl.client.enable") ||
                     file.HasKeyWithPrefix("zookeeper.ssl.keystore.") ||
                     file.HasKeyWithPrefix("zookeeper.ssl.truststore.");
  const std::string key = kafka ? "zookeeper.ssl.client.enable" : "zookeeper.client.secure";
  const std::string value = absl::AsciiStrToLower(file.Get(key));
  if (!value.empty() && value != "true" && value != "false")
    return absl::InvalidArgumentError(key + " must be true or false");
  // zkCli.sh often gets the switch as a JVM flag, so stores alone ask for TLS too.
  const bool has_stores = file.HasKeyWithPrefix("zookeeper.ssl.") || file.HasKeyWithPrefix("ssl.");
  if (!enabled && !(value.empty() ? has_stores : value == "true")) return std::optional<tls::Settings>();
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, kafka ? tls::ReadKafkaEnsembleSettings(file.lookup())
                                                       : tls::ReadZooKeeperSettings("client", "ssl.", file.lookup()));
  return std::optional(std::move(settings));
}

void OverrideStore(const char* option, const std::string& path, const std::string& password_file,
                   const char* password_variable, tls::Store* store) {
  if (!path.empty()) *store = {.key = option, .path = path};
  const char* password = getenv(password_variable);
  if (!password_file.empty()) {
    store->password = Secret();
    store->password_path = password_file;
  } else if (password != nullptr && store->password.empty() && store->password_path.empty()) {
    store->password = Secret(password);
  }
}

}  // namespace

absl::StatusOr<std::optional<tls::Settings>> TlsSettingsOf(const TlsArguments& arguments) {
  if (!arguments.key.empty() && arguments.cert.empty()) return absl::InvalidArgumentError("--key needs --cert");
  const bool enabled =
      arguments.enabled || arguments.skip_host_name_check || !arguments.cacert.empty() || !arguments.cert.empty();
  std::optional<tls::Settings> settings;
  if (!arguments.client_config.empty()) {
    auto read = ReadClientConfig(arguments.client_config, enabled);
    if (!read.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("--client-config ", arguments.client_config, ": ", read.status().message()));
    }
    settings = *std::move(read);
  } else if (enabled) {
    settings.emplace().name = "client";
  }
  if (!settings.has_value()) return settings;
  OverrideStore("--cacert", arguments.cacert, arguments.cacert_password_file, "SYNOD_CACERT_PASSWORD",
                &settings->trust_store);
  OverrideStore("--cert", arguments.cert, arguments.cert_password_file, "SYNOD_CERT_PASSWORD", &settings->key_store);
  if (!arguments.cert.empty()) {
    settings->key_path = arguments.key;
    settings->key_password = Secret();
    settings->client_key_store = tls::Store();
  }
  if (arguments.skip_host_name_check) settings->verify_host_name = false;
  return settings;
}

}  // namespace synod::cli
