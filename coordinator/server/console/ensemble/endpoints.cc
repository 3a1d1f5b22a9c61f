#include "coordinator/server/console/ensemble/endpoints.h"

#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "coordinator/server/console/ensemble/replies.h"
#include "coordinator/server/console/json.h"
#include "coordinator/server/console/parameters.h"
#include "coordinator/server/inspect/inspector.h"

namespace synod::console {
namespace {

using inspect::Inspector;

// Longer than the inspector waits for its peers, and for a scan or a commit.
constexpr absl::Duration kInspectTimeout = absl::Seconds(5);
constexpr absl::Duration kLongInspectTimeout = absl::Seconds(30);

inspect::Caller InspectingCaller(const Call& call) { return {call.identities, call.administrator}; }

http::Response InspectionFailure(const absl::Status& status, std::string_view not_found) {
  const std::string message(status.message());
  if (absl::IsInvalidArgument(status)) return Failure(400, "BadArguments", message);
  if (absl::IsPermissionDenied(status)) return Failure(403, "NoAuth", message);
  if (absl::IsNotFound(status)) return Failure(404, not_found, message);
  if (absl::IsFailedPrecondition(status)) return Failure(409, "Conflict", message);
  return Failure(503, absl::IsResourceExhausted(status) ? "Overloaded" : "Unavailable", message);
}

// Runs `start(done)` on the loop, and converts its reply on this thread.
template <typename Reply, typename Start>
http::Response InspectOnLoop(const Call& call, const Parameters& parameters, Start start,
                             std::string_view not_found = "NoNode", absl::Duration timeout = kInspectTimeout) {
  if (std::optional<http::Response> refusal = parameters.Refusal()) return *std::move(refusal);
  const auto reply = call.loop.CallAsync<absl::StatusOr<Reply>>(std::move(start), timeout);
  if (!reply.has_value()) return LoopNotResponding();
  return reply->ok() ? http::JsonResponse(200, ReplyJson(**reply)) : InspectionFailure(reply->status(), not_found);
}

http::Response ServeOverview(Inspector* inspector, const Call& call) {
  return InspectOnLoop<v1::OverviewReply>(call, Parameters(call.request),
                                          [inspector](const auto& done) { inspector->Overview(done); });
}

http::Response ServeHistory(Inspector* inspector, const Call& call) {
  using Limits = std::numeric_limits<int64_t>;
  Parameters parameters(call.request);
  const int64_t since_ms = parameters.Integer("since_ms", Limits::min(), Limits::max()).value_or(0);
  return InspectOnLoop<v1::HistoryReply>(call, parameters,
                                         [=](const auto& done) { inspector->History(since_ms, done); });
}

http::Response ServeLoad(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  v1::LoadRequest request;
  request.set_by(
      static_cast<v1::LoadOrder>(parameters.Choice("by", {"operations", "reads", "writes", "bytes", "watches"})));
  request.set_limit(static_cast<uint32_t>(parameters.Integer("limit", 1, 100).value_or(20)));
  const inspect::Caller caller = InspectingCaller(call);
  return InspectOnLoop<v1::LoadReply>(call, parameters,
                                      [=](const auto& done) { inspector->Load(caller, request, done); });
}

http::Response ServeSubtrees(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  v1::SubtreesRequest request;
  request.set_path(parameters.Text("path").value_or("/"));
  request.set_by(static_cast<v1::SubtreeOrder>(parameters.Choice("by", {"znodes", "bytes"})));
  request.set_limit(static_cast<uint32_t>(parameters.Integer("limit", 1, 100).value_or(20)));
  const inspect::Caller caller = InspectingCaller(call);
  return InspectOnLoop<v1::SubtreesReply>(
      call, parameters, [=](const auto& done) { inspector->Subtrees(caller, request, done); }, "NoNode",
      kLongInspectTimeout);
}

http::Response ServeSlow(Inspector* inspector, const Call& call) {
  const inspect::Caller caller = InspectingCaller(call);
  return InspectOnLoop<v1::SlowReply>(call, Parameters(call.request),
                                      [=](const auto& done) { inspector->Slow(caller, done); });
}

http::Response ServeLimits(Inspector* inspector, const Call& call) {
  return InspectOnLoop<v1::ListLimitsReply>(call, Parameters(call.request),
                                            [inspector](const auto& done) { inspector->ListLimits(done); });
}

http::Response ServeSessions(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  v1::ListSessionsRequest request;
  request.set_after(parameters.Hex("after").value_or(0));
  request.set_limit(static_cast<uint32_t>(parameters.Integer("limit", 1, 1000).value_or(100)));
  return InspectOnLoop<v1::ListSessionsReply>(call, parameters,
                                              [=](const auto& done) { inspector->ListSessions(request, done); });
}

http::Response ServeSession(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  v1::GetSessionRequest request;
  request.set_id(parameters.RequiredHex("id"));
  if (!absl::WebSafeBase64Unescape(parameters.Text("after").value_or(""), request.mutable_after()))
    return Failure(400, "BadArguments", "the parameter after must be the `next` of the previous page");
  const inspect::Caller caller = InspectingCaller(call);
  return InspectOnLoop<v1::GetSessionReply>(
      call, parameters, [=](const auto& done) { inspector->GetSession(caller, request, done); }, "NoSession");
}

http::Response ServeExpireSession(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  const SessionId session(static_cast<int64_t>(parameters.RequiredHex("id")));
  if (std::optional<http::Response> refusal = parameters.Refusal()) return *std::move(refusal);
  const inspect::Caller caller = InspectingCaller(call);
  const auto reply = call.loop.CallAsync<absl::StatusOr<v1::ExpireSessionReply>>(
      [=](const auto& done) { inspector->ExpireSession(caller, session, done); }, kLongInspectTimeout);
  const absl::Status status =
      reply.has_value() ? reply->status() : absl::DeadlineExceededError(http::kLoopNotResponding);
  if (status.ok()) return {.status = 204, .body = ""};
  const bool unknown = absl::IsDeadlineExceeded(status);
  if (!unknown && !absl::IsUnavailable(status)) return InspectionFailure(status, "NoSession");
  Json error = ErrorJson(unknown ? "Unavailable" : "NoQuorum", std::string(status.message()));
  error["may_have_been_done"] = unknown;
  return http::JsonResponse(503, error);
}

http::Response ServeWatchers(Inspector* inspector, const Call& call) {
  Parameters parameters(call.request);
  const std::string path = parameters.RequiredText("path");
  const inspect::Caller caller = InspectingCaller(call);
  return InspectOnLoop<v1::WatchersReply>(call, parameters,
                                          [=](const auto& done) { inspector->Watchers(caller, path, done); });
}

}  // namespace

std::vector<Endpoint> EnsembleEndpoints(inspect::Inspector* inspector) {
  const auto with = [inspector](http::Response (*serve)(Inspector*, const Call&)) {
    return [inspector, serve](const Call& call) { return serve(inspector, call); };
  };
  return {{"GET", "/api/v1/overview", Access::kStatus, with(&ServeOverview)},
          {"GET", "/api/v1/history", Access::kStatus, with(&ServeHistory)},
          {"GET", "/api/v1/load", Access::kRead, with(&ServeLoad)},
          {"GET", "/api/v1/subtrees", Access::kRead, with(&ServeSubtrees)},
          {"GET", "/api/v1/slow", Access::kRead, with(&ServeSlow)},
          {"GET", "/api/v1/limits", Access::kRead, with(&ServeLimits)},
          {"GET", "/api/v1/sessions", Access::kRead, with(&ServeSessions)},
          {"GET", "/api/v1/session", Access::kRead, with(&ServeSession)},
          {"DELETE", "/api/v1/session", Access::kWrite, with(&ServeExpireSession)},
          {"GET", "/api/v1/znode/watchers", Access::kRead, with(&ServeWatchers)}};
}

}  // namespace synod::console
