#include "coordinator/runtime/http/log_level_route.h"

#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/base/json_depth.h"
#include "coordinator/base/log.h"
#include "coordinator/base/log_control.h"
#include "coordinator/runtime/audit/log.h"

namespace synod::http {
namespace {

// Browsers add an Origin header to every PUT, also to one that DNS rebinding makes look same-origin, and a page cannot
// remove it.
bool IsFromBrowser(const Request& request) {
  return request.headers.contains("origin") || request.headers.contains("sec-fetch-site");
}

bool IsLoopbackAddress(std::string_view address) {
  if (address.starts_with("::ffff:")) address.remove_prefix(std::string_view("::ffff:").size());
  return address == "::1" ||
         (address.starts_with("127.") && address.find_first_not_of("0123456789.") == std::string_view::npos);
}

// `host` is a Host header, with or without a port.
bool IsLoopbackHost(std::string_view host) {
  host = host.starts_with('[') ? host.substr(1, host.find(']') - 1) : host.substr(0, host.find(':'));
  return host == "localhost" || IsLoopbackAddress(host);
}

// A loopback peer alone is not enough: a local proxy or a rebound DNS name can carry a request from elsewhere.
bool IsLocal(const Request& request) {
  return IsLoopbackAddress(request.peer_address) && IsLoopbackHost(request.Header("host")) &&
         !request.headers.contains("forwarded") && !request.headers.contains("x-forwarded-for");
}

Response CurrentLevel() { return JsonResponse(200, {{"level", GetLogLevel()}}); }

Response RefuseChange(const Request& request, std::string_view reason) {
  SLOG_WARN_LIMITED("refused a request from {} to change the log level: {}", request.peer_address, reason);
  return ErrorResponse(403, reason);
}

// Empty if `body` is not a JSON object with a string "level".
std::string RequestedLevel(const std::string& body) {
  if (IsJsonTooDeep(body)) return "";
  const auto json = nlohmann::ordered_json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto level = json.find("level");
  return level != json.end() && level->is_string() ? level->get<std::string>() : "";
}

Response ChangeLevel(const Request& request) {
  const std::string level = RequestedLevel(request.body);
  // Keeps the log lines of concurrent changes in the order of the changes.
  static constinit std::mutex mutex;
  const std::lock_guard lock(mutex);
  const std::string_view previous = GetLogLevel();
  if (!SetLogLevel(level)) {
    return ErrorResponse(400, R"(the body must be {"level": LEVEL}, where LEVEL is "trace", "debug", "info", "warn" )"
                              R"(or "error")");
  }
  if (level != previous) {
    const std::string line =
        fmt::format("{} changed the log level from {} to {}", request.peer_address, previous, level);
    // At a severity that the new level lets through.
    level == "error" ? SLOG_ERROR("{}", line) : SLOG_WARN("{}", line);
  }
  return CurrentLevel();
}

// Empty if the request may change the level.
std::string_view RefusalOf(const Request& request, const std::function<bool(const Request&)>& is_authenticated,
                           std::string_view refusal) {
  if (IsFromBrowser(request)) return "browsers may not change the log level; use curl";
  if (is_authenticated && is_authenticated(request)) return "";
  if (!refusal.empty() || IsLocal(request)) return refusal;
  return "without authentication, the request must be sent on the server's own machine, directly to localhost or a "
         "loopback address";
}

Response AnswerChange(const Request& request, std::string_view refusal, const LogLevelAudit& audit) {
  if (audit.sink == nullptr) return refusal.empty() ? ChangeLevel(request) : RefuseChange(request, refusal);
  audit::Record record{.operation = "setLogLevel", .result = audit::Result::kDenied, .address = request.peer_address};
  if (audit.identities) record.identities = audit.identities(request);
  if (!refusal.empty()) {
    audit.sink->Write(std::move(record));
    return RefuseChange(request, refusal);
  }
  record.result = audit::Result::kInvoked;
  record.detail = RequestedLevel(request.body);
  const absl::Status synced = audit::WriteAndWait(audit.sink, record);
  Response response = synced.ok() ? ChangeLevel(request) : ErrorResponse(503, std::string(synced.message()));
  record.result = response.status == 200 ? audit::Result::kSuccess : audit::Result::kFailure;
  audit.sink->Write(std::move(record));
  return response;
}

}  // namespace

Route LogLevelRoute(std::function<bool(const Request&)> is_authenticated, LogLevelAudit audit, std::string refusal) {
  Handler get = [](const Request& /*request*/, const LoopCaller& /*loop*/) { return CurrentLevel(); };
  Handler put = [is_authenticated = std::move(is_authenticated), audit = std::move(audit),
                 refusal = std::move(refusal)](const Request& request, const LoopCaller& /*loop*/) {
    return AnswerChange(request, RefusalOf(request, is_authenticated, refusal), audit);
  };
  return {kLogLevelPath, std::move(get), std::move(put)};
}

}  // namespace synod::http
