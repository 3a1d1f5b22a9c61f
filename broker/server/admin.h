// The admin HTTP door of a broker: for probes, dashboards and people with curl.
//
//   /live     200 while the process and its loop work, 503 otherwise
//   /ready    200 when the broker is registered, knows the cluster, and its replicas are open; 503 and why, otherwise
//   /caught-up  200 when it is ready and its replicas are online and in sync; 503 and why, otherwise
//   /status   the broker and the cluster as it sees it, JSON
//   /metrics  Prometheus text
//   /log/level  the log level; PUT changes it
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/frontdoor/listener.h"
#include "broker/node/figures.h"
#include "broker/server/audit_log.h"
#include "broker/server/config.h"
#include "coordinator/runtime/http/server.h"
#include "coordinator/tls/reloader.h"

namespace synod::broker::server {

// The functions are called on the loop.
struct FiguresSource {
  using Async = std::function<void(std::function<void(node::Figures)>)>;

  std::function<node::Figures()> now;
  // With what other brokers must be asked for; the door waits for it, but not for long.
  Async complete;
  AuditLog* audit = nullptr;  // null while auditing is off
  const tls::Reloader* tls = nullptr;
};

void AddListenerFigures(const BrokerConfig& config, const frontdoor::Listeners& listeners, node::Figures* figures);

// `administrators`: the subjects of the certificates that may change something (A13). nullopt: the broker uses no
// security, so callers on its own machine may.
http::Routes AdminRoutes(FiguresSource figures, const std::optional<std::vector<std::string>>& administrators = {});

// Null, with a warning, if the listener cannot be opened: a broker runs without it.
std::unique_ptr<http::Server> StartAdmin(const BrokerConfig& config, std::shared_ptr<tls::Context> tls, Executor* loop,
                                         FiguresSource figures);

}  // namespace synod::broker::server
