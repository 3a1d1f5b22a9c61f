// The loaded key stores and trust stores of the client, admin and metrics listeners.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "coordinator/server/config/config.h"
#include "coordinator/tls/context.h"
#include "coordinator/tls/reloader.h"

namespace synod::server {

// Null for a listener without TLS.
struct ListenerContexts {
  std::shared_ptr<tls::Context> client;
  std::shared_ptr<tls::Context> admin;
  std::shared_ptr<tls::Context> metrics;
};

// Opens no port. The error names the key and the file.
absl::StatusOr<ListenerContexts> LoadListenerContexts(const ServerConfig& config, tls::Reloader* reloader);

}  // namespace synod::server
