#include "coordinator/server/config/config_listeners.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::server {
namespace {

// ZooKeeper's files write 0 or -1 for a port that is not used.
runtime::Setter OptionalPort(uint16_t* out) {
  return runtime::IntegerWith(-1, runtime::kMaxPort,
                              [=](int64_t port) { *out = static_cast<uint16_t>(std::max<int64_t>(port, 0)); });
}

absl::StatusOr<bool> ReadFlag(const std::string& key, bool otherwise, RawConfig* raw) {
  const Property* property = raw->tls_keys.Use(key);
  return property == nullptr ? otherwise : runtime::ParseBoolean(*property, runtime::Dialect::kZooKeeper);
}

std::string BareHost(const std::string& host) {
  return host.size() > 2 && host.front() == '[' && host.back() == ']' ? host.substr(1, host.size() - 2) : host;
}

absl::Status TakeSecurePart(const roster::ServerLine& line, ListenerSecurity* security) {
  if (!line.secure_client) return absl::OkStatus();
  if (security->secure_port != 0 && security->secure_port != line.secure_client_port) {
    return absl::InvalidArgumentError(absl::StrCat("secureClientPort contradicts this server's server.N line (",
                                                   security->secure_port, " versus ", line.secure_client_port,
                                                   "): remove one of them"));
  }
  security->secure_port = line.secure_client_port;
  const auto is_specific = [](const std::string& host) { return !host.empty() && host != "0.0.0.0" && host != "::"; };
  const std::string host = BareHost(line.secure_client_host);
  if (!is_specific(security->secure_address)) {
    if (!host.empty()) security->secure_address = host;
  } else if (is_specific(host) && host != security->secure_address) {
    return absl::InvalidArgumentError(absl::StrCat("secureClientPortAddress contradicts this server's server.N line (",
                                                   security->secure_address, " versus ", host,
                                                   "): remove one of them"));
  }
  return absl::OkStatus();
}

// A listener only verifies clients, so PREFIX.server.trustStore.*, which names their authorities, replaces its trust
// store.
absl::StatusOr<tls::Settings> ReadListenerTls(const char* name, const std::string& prefix, RawConfig* raw) {
  const std::string shared = prefix + "trustStore.", of_clients = prefix + "server.trustStore.";
  const tls::Lookup lookup = raw->tls_keys.Lookup();
  if (lookup(of_clients + "location").value_or("").empty()) return tls::ReadZooKeeperSettings(name, prefix, lookup);
  const auto redirected = [&](const std::string& key) {
    if (!key.starts_with(shared)) return lookup(key);
    raw->tls_keys.Use(key);  // it is overridden, not misspelt
    return lookup(of_clients + key.substr(shared.size()));
  };
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadZooKeeperSettings(name, prefix, redirected));
  settings.trust_store.key = of_clients + "location";
  return settings;
}

absl::Status CompleteClientTls(RawConfig* raw) {
  ServerConfig& config = raw->config;
  ListenerSecurity& security = config.listener_security;
  if (security.secure_port == 0 && !security.port_unification) {
    const std::vector<std::string>& schemes = config.policy.schemes;
    if (schemes.size() != 1 || schemes[0] != "x509") return absl::OkStatus();
    return absl::InvalidArgumentError(
        "enforce.auth.schemes=x509 admits no client without TLS: set secureClientPort or client.portUnification");
  }
  config.external_acls = true;
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, ReadListenerTls("client", "ssl.", raw));
  SYNOD_ASSIGN_OR_RETURN(settings.watch_files, ReadFlag("client.certReload", true, raw));
  settings.application_protocols = {"h2"};
  for (const char* key : {"outstandingHandshake.limit", "netty.server.outstandingHandshake.limit"}) {
    const Property* limit = raw->tls_keys.Use(key);
    if (limit == nullptr) continue;
    SYNOD_ASSIGN_OR_RETURN(const int64_t value,
                           runtime::ParseInteger(*limit, runtime::Dialect::kZooKeeper, -1, runtime::kInt32Max));
    security.handshakes_max = static_cast<uint32_t>(std::max<int64_t>(value, 0));
  }
  if (settings.client_auth != tls::ClientAuth::kNone && settings.trust_store.empty()) {
    WarnOfKey("ssl.trustStore.location",
              "is not set: client certificates of every public certificate authority are accepted", raw);
  }
  if (config.client_port != 0 && !config.policy.enforced()) {
    config.warnings.push_back(absl::StrCat(
        "clientPort ", config.client_port, config.grpc_listener ? absl::StrCat(" and grpcPort ", config.grpc_port) : "",
        " still admit clients without TLS; once all clients use TLS, keep only secureClientPort"));
  }
  security.client = std::move(settings);
  raw->config.external_acls = true;
  return absl::OkStatus();
}

// Without a trust store any certificate from a public authority would yield an identity.
absl::Status SetHttpClientAuth(bool need, bool want, absl::string_view need_key, absl::string_view prefix,
                               tls::Settings* settings) {
  if (need && settings->trust_store.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(need_key, " is true, so client certificates are required: set ",
                                                   prefix, "trustStore.location, or set it to false"));
  }
  const bool asks = want && !settings->trust_store.empty();
  settings->client_auth = need ? tls::ClientAuth::kNeed : asks ? tls::ClientAuth::kWant : tls::ClientAuth::kNone;
  settings->verify_client_host_name = false;
  settings->shared_trust = false;
  return absl::OkStatus();
}

// As in ZooKeeper, the admin server uses the stores of the peers.
absl::Status CompleteAdminTls(RawConfig* raw) {
  ListenerSecurity& security = raw->config.listener_security;
  if (!raw->config.admin_enabled) return absl::OkStatus();
  if (raw->admin_force_https) security.admin_plaintext_allowed = false;
  if (!raw->admin_force_https && !security.admin_plaintext_allowed) {
    if (!raw->admin_need_client_auth) return absl::OkStatus();
    return absl::InvalidArgumentError("admin.needClientAuth requires HTTPS: set admin.forceHttps=true");
  }
  SYNOD_ASSIGN_OR_RETURN(security.admin, ReadListenerTls("admin", "ssl.quorum.", raw));
  if (raw->admin_need_client_auth && security.admin_plaintext_allowed) {
    WarnOfKey("admin.needClientAuth", "does not apply to plain HTTP requests; set admin.forceHttps=true", raw);
  }
  return SetHttpClientAuth(raw->admin_need_client_auth, true, "admin.needClientAuth", "ssl.quorum.", &*security.admin);
}

absl::Status CompleteMetricsTls(RawConfig* raw) {
  ServerConfig& config = raw->config;
  ListenerSecurity& security = config.listener_security;
  if (security.metrics_port == 0) return absl::OkStatus();
  if (!config.metrics_door) {
    return absl::InvalidArgumentError(
        "metricsProvider.httpsPort requires "
        "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider");
  }
  constexpr char kPrefix[] = "metricsProvider.ssl.", kNeed[] = "metricsProvider.ssl.need.client.auth";
  SYNOD_ASSIGN_OR_RETURN(security.metrics, ReadListenerTls("metrics", kPrefix, raw));
  SYNOD_ASSIGN_OR_RETURN(const bool need, ReadFlag(kNeed, true, raw));
  SYNOD_ASSIGN_OR_RETURN(const bool want, ReadFlag("metricsProvider.ssl.want.client.auth", true, raw));
  const bool http_named = raw->given.contains("metricsProvider.httpPort");
  security.metrics_plaintext_allowed = http_named && config.metrics_port == security.metrics_port;
  config.metrics_door = http_named && !security.metrics_plaintext_allowed;
  return SetHttpClientAuth(need, want, kNeed, kPrefix, &*security.metrics);
}

}  // namespace

void AddListenerSecurityKeys(RawConfig* raw, runtime::Setters* setters) {
  ListenerSecurity& security = raw->config.listener_security;
  setters->merge(runtime::Setters{
      {"secureClientPort", OptionalPort(&security.secure_port)},
      {"secureClientPortAddress", runtime::Text(&security.secure_address)},
      {"client.portUnification", runtime::Boolean(&security.port_unification)},
      {"admin.forceHttps", runtime::Boolean(&raw->admin_force_https)},
      {"admin.needClientAuth", runtime::Boolean(&raw->admin_need_client_auth)},
      {"admin.portUnification", runtime::Boolean(&security.admin_plaintext_allowed)},
      {"metricsProvider.httpsPort", OptionalPort(&security.metrics_port)},
  });
}

absl::Status CompleteSecureClientPort(RawConfig* raw) {
  ServerConfig& config = raw->config;
  ListenerSecurity& security = config.listener_security;
  const auto self = raw->servers.find(ServerNumber(config.id));
  const roster::ServerLine line = self == raw->servers.end() ? roster::ServerLine() : self->second;
  security.secure_address = security.secure_address == "*" ? "0.0.0.0" : BareHost(security.secure_address);
  SYNOD_RETURN_IF_ERROR(TakeSecurePart(line, &security));
  if (security.secure_port == 0) {
    if (security.secure_address.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("secureClientPortAddress is set, but secureClientPort is not: set both");
  }
  if (security.secure_address.empty()) {
    security.secure_address = config.client_address;
    if (!raw->given.contains("clientPortAddress") && line.client_host.empty()) {
      WarnOfKey("secureClientPortAddress",
                absl::StrCat("is not set: TLS clients are served only on 127.0.0.1:", security.secure_port,
                             "; to listen on all addresses as ZooKeeper does, set secureClientPortAddress=0.0.0.0"),
                raw);
    }
  }
  // A line may publish the secure port as the server's client port.
  const bool line_is_plaintext = line.client_port != 0 && line.client_port != security.secure_port;
  if (raw->given.contains("clientPort") || line_is_plaintext) return absl::OkStatus();
  config.client_port = 0;
  config.client_address = security.secure_address;
  if (std::exchange(security.port_unification, false))
    WarnOfKey("client.portUnification", "has no effect: there is no clientPort", raw);
  return absl::OkStatus();
}

absl::Status CompleteListenerSecurity(RawConfig* raw) {
  SYNOD_RETURN_IF_ERROR(CompleteClientTls(raw));
  SYNOD_RETURN_IF_ERROR(CompleteAdminTls(raw));
  return CompleteMetricsTls(raw);
}

}  // namespace synod::server
