#include "coordinator/server/peer_tls.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::server {

absl::StatusOr<transport::PeerTlsOptions> LoadPeerTls(const ServerConfig& config, tls::Reloader* reloader) {
  const PeerTlsConfig& peers = config.peer_tls;
  transport::PeerTlsOptions options;
  if (!peers.enabled()) return options;
  SYNOD_ASSIGN_OR_RETURN(options.context, reloader != nullptr ? reloader->Load(peers.settings, tls::Role::kServer)
                                                              : tls::Context::Load(peers.settings, tls::Role::kServer));
  options.dial_with_tls = peers.ssl_quorum;
  options.accept_plaintext = peers.port_unification;
  for (const node::Seed& seed : config.seeds) options.configured.emplace_back(seed.server, seed.address);
  return options;
}

std::string OwnCertificateWarning(const ServerConfig& config, const transport::PeerTlsOptions& options) {
  if (options.context == nullptr) return "";
  const std::shared_ptr<const tls::Material> material = options.context->material();
  const tls::Settings& settings = options.context->settings();
  const auto line = config.servers.find(ServerNumber(config.id));
  // A wildcard address only says where to listen; the other servers know this one by another name.
  const std::string host = line == config.servers.end() ? "" : line->second.host;
  const bool check_host = settings.verify_host_name && host.find_first_not_of("0.:[]") != std::string::npos;
  for (const tls::Role role : {tls::Role::kServer, tls::Role::kClient}) {
    const bool as_client = role == tls::Role::kClient;
    if (as_client && settings.client_auth == tls::ClientAuth::kNone) break;
    const absl::StatusOr<tls::PeerCertificate> own =
        material->Verify(as_client ? material->client_chain_pem() : material->certificate_chain_pem(), role);
    // Peers check the host of a connecting server too, whatever clientHostnameVerification says (A7).
    const absl::Status status = own.ok() && check_host ? tls::CheckHostName(*own, host) : own.status();
    if (status.ok()) continue;
    const tls::Store& store =
        as_client && !settings.client_key_store.empty() ? settings.client_key_store : settings.key_store;
    return absl::StrCat(store.key, ": peers may refuse this server: ", status.message());
  }
  return "";
}

}  // namespace synod::server
