#include "coordinator/server/config/config_peer_tls.h"

#include <string>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/tls/settings.h"

namespace synod::server {

absl::Status CompletePeerTls(RawConfig* raw) {
  PeerTlsConfig& peers = raw->config.peer_tls;
  if (!peers.enabled()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(peers.settings, tls::ReadZooKeeperSettings("quorum", "ssl.quorum.", raw->tls_keys.Lookup()));
  tls::Settings& settings = peers.settings;
  if (settings.key_store.empty()) {
    return absl::InvalidArgumentError(
        std::string(peers.ssl_quorum ? "sslQuorum" : "portUnification") +
        "=true needs this server's key and certificate; set ssl.quorum.keyStore.location");
  }
  if (const Property* store = raw->tls_keys.Use("ssl.quorum.server.trustStore.location");
      store != nullptr && !store->value.empty() && store->value != settings.trust_store.path) {
    return InvalidProperty(*store,
                           "peers are verified with one trust store in both directions; put their authorities into "
                           "ssl.quorum.trustStore.location, and remove this key");
  }
  if (const Property* reload = raw->tls_keys.Use("sslQuorumReloadCertFiles")) {
    SYNOD_ASSIGN_OR_RETURN(settings.watch_files, runtime::ParseBoolean(*reload, runtime::Dialect::kZooKeeper));
  }
  std::vector<std::string>& warnings = raw->config.warnings;
  if (peers.port_unification) {
    warnings.emplace_back(
        "portUnification=true: the peer port accepts plaintext, so peers need no certificate; remove the key once "
        "every "
        "server runs with sslQuorum=true");
  }
  if (settings.trust_store.empty()) {
    warnings.emplace_back(
        "ssl.quorum.trustStore.location is not set, so peers are verified with the system's certificate authorities");
  }
  if (!settings.verify_host_name) {
    warnings.emplace_back(settings.client_auth == tls::ClientAuth::kNeed
                              ? "ssl.quorum.hostnameVerification=false: any trusted certificate can act as any server"
                              : "ssl.quorum.hostnameVerification=false, and ssl.quorum.clientAuth is not need: anybody "
                                "who reaches the peer port can act as any server");
  } else if (settings.client_auth != tls::ClientAuth::kNeed || !settings.verify_client_host_name) {
    settings.client_auth = tls::ClientAuth::kNeed;
    warnings.emplace_back(
        "ssl.quorum.clientAuth and ssl.quorum.clientHostnameVerification do not relax the peer port: a peer needs a "
        "certificate for the host in its server.N line, unless ssl.quorum.hostnameVerification=false");
  }
  return absl::OkStatus();
}

}  // namespace synod::server
