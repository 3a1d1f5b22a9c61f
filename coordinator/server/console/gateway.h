// Serves /ui and /api/v1: the checks that every request passes, and the routing to assets and endpoints.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/runtime/http/server.h"
#include "coordinator/server/console/assets.h"
#include "coordinator/server/console/authorizer.h"
#include "coordinator/server/console/endpoint.h"
#include "coordinator/server/console/site_check.h"

namespace synod::console {

// `name` is a value of admin.console.access.
Access AccessNamed(std::string_view name);

struct GatewayOptions {
  Access access = Access::kStatus;
  std::vector<std::string> host_names;  // as in SiteCheck
  std::string url;
  bool kafka_changes = false;
  std::string version;
  size_t max_data_bytes = 0;
  // Of the admin port. Streams may take a quarter of them, calls that show status an eighth, and other calls a quarter.
  // The rest is left to probes and assets.
  size_t max_connections = 0;
};

// Thread-safe.
class Gateway {
 public:
  // `context` and `assets` outlive the gateway.
  Gateway(GatewayOptions options, const frontdoor::commands::CommandContext* context, std::span<const Asset> assets,
          std::vector<Endpoint> endpoints);

  // nullopt: the path is not the console's.
  std::optional<http::Response> Serve(http::Request request, const http::LoopCaller& loop, http::Exchange& exchange);

  size_t max_connections() const { return options_.max_connections; }

 private:
  struct TaggedAsset {
    Asset asset;
    std::string etag;
  };
  struct Quota {
    const char* what;
    size_t max;
    std::atomic<size_t> used = 0;
  };

  http::Response ServePage(const http::Request& request, const http::LoopCaller& loop);
  http::Response ServeApi(http::Request* request, const http::LoopCaller& loop, http::Exchange* exchange);
  http::Response NoSuchOperation(const http::Request& request) const;
  // Each returns the response if the request ends there.
  std::optional<http::Response> CheckSite(const http::Request& request, bool is_page) const;
  std::optional<http::Response> CheckLevel(Access needed) const;
  std::optional<http::Response> Admit(const Endpoint& endpoint, http::Exchange* exchange);
  std::optional<http::Response> ReadBody(http::Request* request, http::Exchange* exchange) const;

  http::Response AssetResponse(const http::Request& request, std::string_view path) const;
  http::Response DescribeConsole(const Call& call) const;
  http::Response DescribeApi(const Call& call) const;

  const GatewayOptions options_;
  const frontdoor::commands::CommandContext* const context_;
  const SiteCheck site_check_;
  Authorizer authorizer_;
  std::map<std::string_view, TaggedAsset> assets_;
  std::vector<Endpoint> endpoints_;
  // Separate, so that calls that wait for brokers cannot crowd out the overview.
  Quota status_calls_{"status requests", options_.max_connections / 8};
  Quota calls_{"API requests", options_.max_connections / 4};
  Quota streams_{"streams", options_.max_connections / 4};
};

}  // namespace synod::console
