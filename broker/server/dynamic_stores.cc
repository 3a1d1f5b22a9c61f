#include "broker/server/dynamic_stores.h"

#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "broker/server/sealed_secret.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/replace_stores.h"

namespace synod::broker::server {
namespace {

using cluster::ConfigText;
using handlers::ProcessKey;

absl::Status StoreProblem(const std::string& subject, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(subject, ": ", problem));
}

ConfigText StoresOfListener(const ConfigText& config, const std::string& listener) {
  ConfigText keys = StoreSettings(config);
  std::erase_if(keys, [&](const auto& entry) { return ProcessKey::Parse(entry.first)->listener != listener; });
  return keys;
}

// `prefix` is "ssl.keystore." or "ssl.truststore.", and `pem_key` the key that holds the store itself.
absl::Status OverrideStore(const ConfigText& keys, const std::string& prefix, const std::string& pem_key,
                           tls::Store* store) {
  if (const auto type = keys.find(prefix + "type");
      type != keys.end() && type->second != "JKS" && type->second != "PKCS12" && type->second != "PEM")
    return StoreProblem(type->first, "must be JKS, PKCS12 or PEM");
  if (const auto password = keys.find(prefix + "password"); password != keys.end())
    store->password = Secret(password->second);
  const auto location = keys.find(prefix + "location");
  if (const auto pem = keys.find(pem_key); pem != keys.end()) {
    if (location != keys.end()) return StoreProblem(pem_key, absl::StrCat(location->first, " is also set; remove one"));
    // Without a trust store, every public authority would be trusted.
    if (pem->second.empty()) return StoreProblem(pem_key, "must not be empty");
    *store = {.key = pem_key, .pem = Secret(pem->second)};
  } else if (location != keys.end()) {
    // Reading a pipe or a device might never end.
    if (std::error_code error; !std::filesystem::is_regular_file(location->second, error))
      return StoreProblem(location->first,
                          absl::StrCat("'", Printable(location->second), "' is not a file on this broker"));
    *store = {.key = location->first, .path = location->second, .password = store->password};
  }
  return absl::OkStatus();
}

}  // namespace

ConfigText StoreSettings(ConfigText config) {
  std::erase_if(config, [](const auto& entry) {
    const std::optional<ProcessKey> key = ProcessKey::Parse(entry.first);
    return !key || key->kind == ProcessKey::Kind::kLimit;
  });
  return config;
}

DynamicStores::DynamicStores(const BrokerConfig& config, const ListenerSecurity& security)
    : encoder_secret_(config.password_encoder_secret), inter_broker_listener_(config.endpoints[0].listener) {
  for (const frontdoor::ListenerAddress& at : security.listeners) {
    if (at.tls != nullptr) endpoints_[at.name] = {at.tls, at.tls->settings()};
  }
}

absl::StatusOr<tls::Settings> DynamicStores::SettingsOf(const Endpoint& endpoint, const ConfigText& stored) const {
  ConfigText keys;
  for (const auto& [name, value] : stored) {
    const ProcessKey key = ProcessKey::Parse(name).value();
    absl::StatusOr<std::string> plain = value;
    if (key.kind == ProcessKey::Kind::kSecret) plain = UnsealSecret(encoder_secret_, value);
    if (!plain.ok()) return StoreProblem(name, plain.status().message());
    keys[key.name] = *std::move(plain);
  }
  constexpr char kKey[] = "ssl.keystore.key";
  constexpr char kChain[] = "ssl.keystore.certificate.chain";
  if (keys.contains(kKey) != keys.contains(kChain))
    return absl::InvalidArgumentError(absl::StrCat(kKey, " and ", kChain, " must be set together"));
  if (keys.contains(kKey)) keys[kKey] += "\n" + keys[kChain];
  tls::Settings settings = endpoint.from_file;
  if (keys.contains("ssl.key.password")) settings.key_password = Secret(keys["ssl.key.password"]);
  SYNOD_RETURN_IF_ERROR(OverrideStore(keys, "ssl.keystore.", kKey, &settings.key_store));
  SYNOD_RETURN_IF_ERROR(OverrideStore(keys, "ssl.truststore.", "ssl.truststore.certificates", &settings.trust_store));
  return settings;
}

absl::StatusOr<ConfigText> DynamicStores::Prepare(const ConfigText& before, ConfigText after) const {
  for (const auto& [name, value] : StoreSettings(after)) {
    if (before.contains(name) && before.at(name) == value) continue;
    const ProcessKey key = ProcessKey::Parse(name).value();
    if (!endpoints_.contains(key.listener)) return StoreProblem(name, "this broker has no TLS listener of that name");
    if (key.kind != ProcessKey::Kind::kSecret) continue;
    absl::StatusOr<std::string> sealed = SealSecret(encoder_secret_, value);
    if (!sealed.ok()) return StoreProblem(name, sealed.status().message());
    after[name] = *std::move(sealed);
  }
  for (const auto& [listener, endpoint] : endpoints_) {
    const ConfigText keys = StoresOfListener(after, listener);
    if (keys == StoresOfListener(before, listener)) continue;
    SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, SettingsOf(endpoint, keys));
    // As in Kafka, the other brokers must still accept this one.
    settings.shared_trust |= listener == inter_broker_listener_;
    SYNOD_RETURN_IF_ERROR(tls::CheckReplacement(endpoint.context.get(), settings));
  }
  return after;
}

bool DynamicStores::Apply(const ConfigText& stored) {
  bool trust_applied = true;
  for (auto& [listener, endpoint] : endpoints_) {
    ConfigText keys = StoresOfListener(stored, listener);
    if (keys == endpoint.applied) continue;
    const absl::StatusOr<tls::Settings> settings = SettingsOf(endpoint, keys);
    const absl::Status status =
        settings.ok() ? tls::ReplaceStores(endpoint.context.get(), *settings) : settings.status();
    if (!status.ok()) {
      ++endpoint.context->counters().failed_reloads;
      for (const auto& entry : keys) trust_applied &= entry.first.find(".ssl.truststore.") == std::string::npos;
      SLOG_ERROR("TLS for {}: cannot use the stores of the dynamic settings, so the previous ones stay in use: {}",
                 listener, std::string(status.message()));
      continue;
    }
    ++endpoint.context->counters().reloads;
    SLOG_INFO("TLS for {}: now using the stores of {}", listener,
              keys.empty() ? "the configuration file" : "the dynamic settings");
    endpoint.applied = std::move(keys);
  }
  return trust_applied;
}

}  // namespace synod::broker::server
