#include "coordinator/server/listener_tls.h"

#include "coordinator/base/status_macros.h"

namespace synod::server {

absl::StatusOr<ListenerContexts> LoadListenerContexts(const ServerConfig& config, tls::Reloader* reloader) {
  const auto load = [reloader](const std::optional<tls::Settings>& settings) {
    return settings ? reloader->Load(*settings, tls::Role::kServer) : std::shared_ptr<tls::Context>();
  };
  ListenerContexts contexts;
  SYNOD_ASSIGN_OR_RETURN(contexts.client, load(config.listener_security.client));
  SYNOD_ASSIGN_OR_RETURN(contexts.admin, load(config.listener_security.admin));
  SYNOD_ASSIGN_OR_RETURN(contexts.metrics, load(config.listener_security.metrics));
  return contexts;
}

}  // namespace synod::server
