#include "coordinator/server/console/gateway.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/server/console/credentials.h"
#include "coordinator/server/console/json.h"
#include "coordinator/server/console/parameters.h"
#include "coordinator/server/service/credentials.h"

namespace synod::console {
namespace {

constexpr std::array<const char*, 4> kAccessNames = {"off", "status", "read", "write"};
// A body that is a little too large reaches the service, which knows the exact limit.
constexpr size_t kBodyMarginBytes = 4096;

const char* NameOf(Access access) { return kAccessNames[static_cast<size_t>(access)]; }

bool IsAtOrBelow(std::string_view path, std::string_view prefix) {
  return path.starts_with(prefix) && (path.size() == prefix.size() || path[prefix.size()] == '/');
}

// "/synod" of "https://example.com/synod".
std::string PathOfUrl(const std::string& url) {
  const size_t slash = url.find('/', url.find("://") + 3);
  return slash == std::string::npos ? "" : url.substr(slash);
}

// Makes the page's links to its assets relative, so that they work below any path of a proxy.
std::string WithRelativeAssets(const std::string& page, std::string_view path) {
  std::string root = "\"";
  for (auto depth = std::count(path.begin(), path.end(), '/'); depth > 1; --depth) root += "../";
  return absl::StrReplaceAll(page, {{"\"/ui/", root + "ui/"}});
}

std::string OperationOf(const Endpoint& endpoint) { return absl::StrCat(endpoint.method, ":", endpoint.path); }

http::Response MethodNotAllowed(const http::Request& request, const std::string& allowed) {
  http::Response response =
      Failure(405, "MethodNotAllowed", absl::StrCat(request.path, " accepts ", allowed, ", not ", request.method));
  response.headers["Allow"] = allowed;
  return response;
}

http::Response WithBrowserHeaders(const http::Request& request, http::Response response) {
  response.headers.insert({
      {"Content-Security-Policy",
       "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
       "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
      {"Cross-Origin-Resource-Policy", "same-origin"},
      {"Referrer-Policy", "same-origin"},
      {"Cache-Control", "no-store"},  // unless it is an asset
  });
  // The pages have a sign-in form of their own, and the header would open the browser's.
  if (response.status != 401 || request.Header("x-requested-with") == "synod-console") return response;
  return AskForCredentials(std::move(response));
}

}  // namespace

Access AccessNamed(std::string_view name) {
  const auto* const found = std::find(kAccessNames.begin(), kAccessNames.end(), name);
  SYNOD_CHECK(found != kAccessNames.end());
  return static_cast<Access>(found - kAccessNames.begin());
}

Gateway::Gateway(GatewayOptions options, const frontdoor::commands::CommandContext* context,
                 std::span<const Asset> assets, std::vector<Endpoint> endpoints)
    : options_(std::move(options)),
      context_(context),
      site_check_(options_.host_names, options_.url),
      authorizer_(context),
      endpoints_(std::move(endpoints)) {
  for (const Asset& asset : assets) {
    // Weak, because the response may be compressed.
    assets_[asset.path] = {asset, absl::StrCat("W/\"", absl::Hex(std::hash<std::string_view>()(asset.bytes)), "\"")};
  }
  endpoints_.push_back({"GET", "/api/v1/console", Access::kStatus, std::bind_front(&Gateway::DescribeConsole, this)});
  endpoints_.push_back(
      {"GET", std::string(kOpenApiAsset), Access::kStatus, std::bind_front(&Gateway::DescribeApi, this)});
  for (const Endpoint& endpoint : endpoints_) {
    SYNOD_CHECK(access::RequirementOf(access::Channel::kHttpRoute, OperationOf(endpoint)).has_value());
    SYNOD_CHECK(endpoint.method == "GET" || endpoint.access == Access::kWrite);
  }
}

std::optional<http::Response> Gateway::Serve(http::Request request, const http::LoopCaller& loop,
                                             http::Exchange& exchange) {
  if (request.method == "HEAD") request.method = "GET";
  // A proxy may or may not remove the path of admin.console.url.
  const std::string prefix = PathOfUrl(options_.url);
  if (IsAtOrBelow(request.path, prefix + "/api/v1") || IsAtOrBelow(request.path, prefix + "/ui"))
    request.path.erase(0, prefix.size());
  if (IsAtOrBelow(request.path, "/api/v1")) return WithBrowserHeaders(request, ServeApi(&request, loop, &exchange));
  if (IsAtOrBelow(request.path, "/ui")) return WithBrowserHeaders(request, ServePage(request, loop));
  const bool is_root = request.path == "/" || request.path == prefix || request.path == prefix + "/";
  if (!is_root || request.method != "GET" || options_.access == Access::kOff) return std::nullopt;
  return http::Response{302, "the console is at /ui\n", "text/plain", {{"Location", prefix + "/ui"}}};
}

http::Response Gateway::ServePage(const http::Request& request, const http::LoopCaller& loop) {
  if (request.method != "GET") return MethodNotAllowed(request, "GET");
  // Any other path is a view, which the page's script draws.
  const bool is_page = !IsAtOrBelow(request.path, "/ui/assets");
  if (auto refusal = CheckSite(request, is_page)) return *std::move(refusal);
  if (auto refusal = CheckLevel(Access::kStatus)) return *std::move(refusal);
  Call call{request, loop, {}, {}};
  if (auto refusal = authorizer_.Refusal("/ui", &call)) return *std::move(refusal);
  http::Response response = AssetResponse(request, is_page ? kIndexAsset : std::string_view(request.path));
  if (is_page) response.body = WithRelativeAssets(response.body, request.path);
  return response;
}

http::Response Gateway::ServeApi(http::Request* request, const http::LoopCaller& loop, http::Exchange* exchange) {
  if (auto refusal = CheckSite(*request, /*is_page=*/false)) return *std::move(refusal);
  const auto endpoint = std::find_if(endpoints_.begin(), endpoints_.end(), [request](const Endpoint& one) {
    return one.path == request->path && one.method == request->method;
  });
  if (endpoint == endpoints_.end()) return NoSuchOperation(*request);
  if (auto refusal = CheckLevel(endpoint->access)) return *std::move(refusal);
  Call call{*request, loop, {}, {}};
  if (auto refusal = authorizer_.Refusal(OperationOf(*endpoint), &call)) return *std::move(refusal);
  if (auto refusal = Admit(*endpoint, exchange)) return *std::move(refusal);
  if (auto refusal = ReadBody(request, exchange)) return *std::move(refusal);
  return endpoint->handle(call);
}

http::Response Gateway::NoSuchOperation(const http::Request& request) const {
  std::vector<std::string> methods;
  for (const Endpoint& endpoint : endpoints_) {
    if (endpoint.path == request.path) methods.push_back(endpoint.method);
  }
  if (!methods.empty()) return MethodNotAllowed(request, absl::StrJoin(methods, ", "));
  return Failure(404, "NotFound", absl::StrCat("there is no operation ", request.path, "; see ", Sv(kOpenApiAsset)));
}

std::optional<http::Response> Gateway::CheckSite(const http::Request& request, bool is_page) const {
  const std::optional<std::string> reason = site_check_.Refusal(request, is_page);
  if (!reason) return std::nullopt;
  SLOG_WARN_LIMITED("refused a console request from {}: {}", request.peer_address, *reason);
  return Failure(403, "Forbidden", *reason);
}

std::optional<http::Response> Gateway::CheckLevel(Access needed) const {
  if (options_.access >= needed) return std::nullopt;
  return Failure(403, "Disabled",
                 absl::StrCat("this needs admin.console.access=", NameOf(needed),
                              " in the server's configuration, which has ", NameOf(options_.access)));
}

std::optional<http::Response> Gateway::Admit(const Endpoint& endpoint, http::Exchange* exchange) {
  Quota* const quota = endpoint.streams ? &streams_ : endpoint.access == Access::kStatus ? &status_calls_ : &calls_;
  size_t used = quota->used;
  while (used < quota->max) {
    if (!quota->used.compare_exchange_weak(used, used + 1)) continue;
    exchange->Hold(std::shared_ptr<Quota>(quota, [](Quota* held) { --held->used; }));
    return std::nullopt;
  }
  http::Response response = Failure(
      503, "Overloaded",
      absl::StrCat("this server is already serving ", quota->max, " ", quota->what, "; try again, or use another one"));
  response.headers["Retry-After"] = "1";
  return response;
}

std::optional<http::Response> Gateway::ReadBody(http::Request* request, http::Exchange* exchange) const {
  const bool takes_body = request->method == "PUT" || request->method == "POST";
  // `curl -X PUT URL` would erase the data.
  if (request->method == "PUT" && request->Header("content-length").empty())
    return Failure(411, "BadArguments",
                   "PUT needs a body with a Content-Length; to write empty data, send the length 0");
  absl::StatusOr<std::string> body = exchange->ReadBody(takes_body ? options_.max_data_bytes + kBodyMarginBytes : 0);
  if (body.ok()) {
    request->body = *std::move(body);
    return std::nullopt;
  }
  const std::string message(body.status().message());
  if (absl::IsUnimplemented(body.status())) return Failure(411, "BadArguments", message);
  if (!absl::IsOutOfRange(body.status())) return Failure(400, "BadArguments", message);
  // To ignore the body of `curl -X DELETE -d version=3` would delete any version.
  if (!takes_body) return Failure(400, "BadArguments", request->method + " takes no body; put parameters in the URL");
  const char* const limit = request->path == "/api/v1/znode" ? ", and a znode holds at most " : ", and the limit is ";
  return Failure(413, "TooLarge", absl::StrCat(message, limit, options_.max_data_bytes, " (jute.maxbuffer)"));
}

http::Response Gateway::AssetResponse(const http::Request& request, std::string_view path) const {
  const auto found = assets_.find(path);
  if (found == assets_.end()) return Failure(404, "NotFound", absl::StrCat("there is no file ", Sv(path)));
  const auto& [asset, etag] = found->second;
  const bool cached = request.Header("if-none-match").find(etag) != std::string_view::npos;
  return {cached ? 304 : 200,
          cached ? std::string() : std::string(asset.bytes),
          std::string(asset.content_type),
          {{"ETag", etag}, {"Cache-Control", "no-cache"}, {"Vary", "Accept-Encoding"}}};
}

http::Response Gateway::DescribeConsole(const Call& call) const {
  if (auto refusal = Parameters(call.request).Refusal()) return *std::move(refusal);
  const access::Policy& policy = context_->facts->policy;
  Json identities = Json::array();
  for (const access::Identity& identity : service::Displayed(call.identities, policy.super_digest))
    identities.push_back(absl::StrCat(identity.scheme, ":", identity.id));
  return http::JsonResponse(200, Json{{"access", NameOf(options_.access)},
                                      {"kafka_changes", options_.kafka_changes},
                                      {"version", options_.version},
                                      {"server_id", context_->facts->server_id},
                                      {"identities", std::move(identities)},
                                      {"administrator", call.administrator},
                                      {"accepted", policy.Accepts(call.identities)}});
}

http::Response Gateway::DescribeApi(const Call& call) const {
  if (auto refusal = Parameters(call.request).Refusal()) return *std::move(refusal);
  return AssetResponse(call.request, kOpenApiAsset);
}

}  // namespace synod::console
