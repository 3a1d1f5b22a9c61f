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
  const absl::StatusOr<tls::PeerCertificate> own =
      material->Verify(material->certificate_chain_pem(), tls::Role::kServer);
  absl::Status status = own.status();
  const absl::StatusOr<tls::PeerCertificate> as_client =
      settings.client_auth == tls::ClientAuth::kNone
          ? own
          : material->Verify(material->client_chain_pem(), tls::Role::kClient);
  status.Update(as_client.status());
  const auto line = config.servers.find(ServerNumber(config.id));
  // A wildcard address only says where to listen; the other servers know this one by another name.
  const std::string host = line == config.servers.end() ? "" : line->second.host;
  const bool named = host.find_first_not_of("0.:[]") != std::string::npos;
  if (status.ok() && settings.verify_host_name && named) {
    status.Update(tls::CheckHostName(*own, host));
    status.Update(tls::CheckHostName(*as_client, host));
  }
  return status.ok() ? ""
                     : absl::StrCat("ssl.quorum.keyStore.location: peers may refuse this server: ", status.message());
}

}  // namespace synod::server
