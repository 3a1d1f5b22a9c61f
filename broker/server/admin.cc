#include "broker/server/admin.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/server/admin_pages.h"
#include "broker/server/metrics.h"
#include "coordinator/base/log.h"
#include "coordinator/runtime/http/log_level_route.h"
#include "coordinator/runtime/http/prometheus_text.h"
#include "coordinator/runtime/http/tls_metrics.h"

namespace synod::broker::server {
namespace {

// A handler that gets figures from `source` on the loop, and makes its page of them on the HTTP thread.
http::Handler PageOf(FiguresSource::Async source, std::function<http::Response(const node::Figures&)> page) {
  return [source = std::move(source), page = std::move(page)](const http::Request&, const http::LoopCaller& loop) {
    const std::optional<node::Figures> figures = loop.CallAsync<node::Figures>(source);
    return figures ? page(*figures) : http::ErrorResponse(503, http::kLoopNotResponding);
  };
}

std::string AuditMetrics(const AuditLog* log) {
  const audit::Counters counters = log == nullptr ? audit::Counters() : log->counters();
  http::PrometheusText out;
  out.Counter("synod_broker_audit_lines_total", "Lines written to the audit log").Add(counters.written);
  out.Counter("synod_broker_audit_dropped_lines_total", "Audit lines that were lost").Add(counters.dropped);
  return out.Take();
}

http::Route RestrictedLogLevelRoute(const std::vector<std::string>& administrators, audit::Sink* audit) {
  const auto is_administrator = [administrators](const http::Request& request) {
    return !request.certificate_subject.empty() &&
           std::find(administrators.begin(), administrators.end(), request.certificate_subject) != administrators.end();
  };
  const auto identities = [](const http::Request& request) -> std::vector<std::string> {
    if (request.certificate_subject.empty()) return {};
    return {"User:" + request.certificate_subject};
  };
  return http::LogLevelRoute(is_administrator, {audit, identities},
                             "this needs an administrator: use HTTPS (synod.admin.ssl.enable) with a client "
                             "certificate whose subject is in synod.admin.users");
}

}  // namespace

http::Routes AdminRoutes(FiguresSource figures, const std::optional<std::vector<std::string>>& administrators) {
  const FiguresSource::Async now = [now = std::move(figures.now)](const auto& done) { done(now()); };
  const auto live = [](const node::Figures&) { return http::Response{200, "{\n  \"live\": true\n}\n"}; };
  const auto status = [](const node::Figures& f) { return StatusPage(f, process::ReadProcessUse()); };
  const auto metrics = [audit = figures.audit, tls = figures.tls](const node::Figures& f) {
    const std::string tls_metrics = tls == nullptr ? "" : http::TlsMetricsText("synod_broker_tls_", tls->contexts());
    return http::Response{200, MetricsText(f, process::ReadProcessUse()) + AuditMetrics(audit) + tls_metrics,
                          http::kPrometheusContentType};
  };
  const auto console = [](const http::Request&, const http::LoopCaller&) {
    return http::Response{200, "This is a broker. The console is at /ui on the admin port of every coordinator.\n",
                          "text/plain"};
  };
  http::Routes routes;
  routes.fixed = {{"/live", PageOf(now, live)},
                  {"/ready", PageOf(now, ReadyPage)},
                  {"/caught-up", PageOf(now, CaughtUpPage)},
                  {"/status", PageOf(now, status)},
                  {"/ui", console},
                  {"/metrics", PageOf(std::move(figures.complete), metrics)},
                  administrators ? RestrictedLogLevelRoute(*administrators, figures.audit)
                                 : http::LogLevelRoute(nullptr, {figures.audit})};
  return routes;
}

void AddListenerFigures(const BrokerConfig& config, const frontdoor::Listeners& listeners, node::Figures* figures) {
  figures->connections = static_cast<int32_t>(listeners.open_connections());
  figures->connections_opened = listeners.accepted_connections();
  figures->connections_unauthenticated = listeners.unauthenticated_connections();
  figures->connections_refused = listeners.refused_connections();
  for (const Listener& listener : config.listeners)
    figures->listeners.push_back({listener.name, listener.protocol, listeners.open_connections(listener.name)});
  for (const auto& [key, count] : listeners.logins())
    figures->logins.push_back({std::get<0>(key), std::get<1>(key), std::get<2>(key), count});
}

std::unique_ptr<http::Server> StartAdmin(const BrokerConfig& config, std::shared_ptr<tls::Context> tls, Executor* loop,
                                         FiguresSource figures) {
  auto started =
      http::Server::Start({.address = config.admin_address, .port = config.admin_port, .tls = std::move(tls)}, loop,
                          AdminRoutes(std::move(figures), config.admin_users));
  if (started.ok()) return *std::move(started);
  SLOG_WARN("running without the admin listener: {}; set synod.admin.port to a free port",
            std::string(started.status().message()));
  return nullptr;
}

}  // namespace synod::broker::server
