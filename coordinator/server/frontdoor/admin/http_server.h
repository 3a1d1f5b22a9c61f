// The admin HTTP door: for probes, dashboards and people with curl.
//
//   /live     200 while the process and its loop work, 503 otherwise
//   /ready    200 when a leader that a quorum confirmed is known and this server is caught up; 503 and why, otherwise
//   /status   this server's view of itself and the ensemble, JSON
//   /metrics  Prometheus text; ZooKeeper's names where they mean the same
//   /slow     the latest slow operations, JSON, newest first
//   /log/level  the log level; PUT changes it
//   /commands and /commands/NAME  ZooKeeper's AdminServer commands, JSON (docs/reference/metrics.md)
//   /ui and /api/v1  the console (console/gateway.h)
//
// The access policy of the context's facts applies. A caller is known by its address, its certificate and its
// Authorization header.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/audit/log.h"
#include "coordinator/runtime/http/server.h"
#include "coordinator/runtime/http/tls_metrics.h"
#include "coordinator/server/frontdoor/admin/slow_log.h"
#include "coordinator/server/frontdoor/commands/facts.h"

namespace synod::console {
class Gateway;
}  // namespace synod::console

namespace synod::frontdoor {

struct AdminConfig {
  std::string address = "127.0.0.1";
  uint16_t port = 8080;                   // 0: any free one
  std::string command_url = "/commands";  // admin.commandURL
  // admin.idleTimeout. A connection that stops in the middle of its request is closed after so long, at the latest, as
  // one that sends nothing at all, after a second: each holds one of few threads.
  absl::Duration idle_timeout = absl::Seconds(30);
  // Only /metrics: for the port of metricsProvider.httpPort, which is a second server beside the first.
  bool metrics_only = false;
  std::shared_ptr<tls::Context> tls = nullptr;  // as in http::ServerOptions
  bool plaintext_allowed = false;
  console::Gateway* console = nullptr;  // optional; it outlives the server
};

// The paths that are served besides the commands.
std::vector<std::string> AdminRoutes();

// K1, K2. Times are milliseconds since 1970; 0: never.
struct BackupMetrics {
  uint64_t running = 0;
  uint64_t completed = 0;
  uint64_t failed = 0;
  int64_t last_success_ms = 0;
  uint64_t archivers = 0;
  uint64_t archive_lag_entries = 0;
  int64_t archived_ms = 0;
};

// What the process knows of itself.
struct AdminProcess {
  std::string version;
  uint64_t uptime_ms = 0;
  uint64_t cpu_us = 0;
  uint64_t resident_bytes = 0;
  uint64_t open_files = 0;
  uint64_t max_files = 0;
  http::TlsContexts tls = {};
  uint64_t disk_free_bytes = 0;
  uint64_t memory_limit_bytes = 0;
  BackupMetrics backups = {};
  audit::Counters audit = {};
};

// What the pages show is read on `loop`: `context` is used there only. It and `slow` outlive the server. `process` is
// called on any thread. The errors are those of http::Server::Start.
absl::StatusOr<std::unique_ptr<http::Server>> StartAdminServer(const AdminConfig& config, Executor* loop,
                                                               const commands::CommandContext* context,
                                                               const SlowLog* slow,
                                                               std::function<AdminProcess()> process);

}  // namespace synod::frontdoor
