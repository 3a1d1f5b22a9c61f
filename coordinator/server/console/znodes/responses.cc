#include "coordinator/server/console/znodes/responses.h"

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/znode_path.h"

namespace synod::console::znodes {
namespace {

struct Explanation {
  int status;
  std::string text;
};

Explanation ExplainTreeError(tree::Error error, const Attempt& attempt) {
  switch (error) {
    case tree::Error::kNoNode:
      return {404, "it does not exist"};
    case tree::Error::kNodeExists:
      return {409, "it exists already"};
    case tree::Error::kBadVersion:
      return {409, "it has changed since that version was read; read it again"};
    case tree::Error::kNotEmpty:
      return {409, "it has children; delete them first, or give their number in the parameter `descendants`"};
    case tree::Error::kNoChildrenForEphemerals:
      return {409, "its parent is ephemeral, and an ephemeral znode cannot have children"};
    case tree::Error::kQuotaExceeded:
      return {409, "a hard quota would be exceeded; see `synod quota get`"};
    case tree::Error::kBadArguments:
      return {400, "the path or another parameter is invalid"};
    case tree::Error::kInvalidAcl:
      return {400, "the ACL is invalid"};
    case tree::Error::kAuthFailed:
      return {401, "the credentials were rejected"};
    case tree::Error::kNoAuth:
      return {403, absl::StrCat("that needs ", Sv(attempt.permission), "; sign in as a user whom the ACL allows")};
    case tree::Error::kTooLarge:
      return {413, "the data or the path is too large; jute.maxbuffer limits the data, by default to 1048575 bytes"};
    case tree::Error::kRefusedMemory:
      return {503, "the ensemble is near its memory limit; delete znodes or raise the limit"};
    case tree::Error::kRefusedDisk:
      return {503, "the ensemble has reached its disk reserve; free disk space"};
    default:
      return {500, "the server gave an unexpected answer"};
  }
}

Explanation ExplainError(service::ErrorCode error, const Attempt& attempt) {
  if (error == service::ErrorCode::kNoQuorum) return {503, "this server has no quorum; try another server"};
  if (error == service::ErrorCode::kOverloaded) return {503, "this server is overloaded; retry later"};
  if (error > service::ErrorCode::kNoQuorum) return {500, "the server gave an unexpected answer"};
  return ExplainTreeError(service::ToTreeError(error), attempt);
}

std::string_view ChangeName(service::NotificationType type) {
  switch (type) {
    case service::NotificationType::kCreated:
      return "created";
    case service::NotificationType::kDeleted:
      return "deleted";
    case service::NotificationType::kChildrenChanged:
      return "children";
    default:
      return "changed";
  }
}

std::string ZxidText(Zxid zxid) { return HexText(static_cast<uint64_t>(zxid.value())); }

}  // namespace

Json StatJson(const tree::Stat& stat) {
  Json json;
  json["czxid"] = ZxidText(stat.czxid);
  json["mzxid"] = ZxidText(stat.mzxid);
  json["pzxid"] = ZxidText(stat.pzxid);
  json["ctime_ms"] = stat.ctime_ms;
  json["mtime_ms"] = stat.mtime_ms;
  json["version"] = stat.version;
  json["cversion"] = stat.cversion;
  json["aversion"] = stat.aversion;
  json["ephemeral_owner"] = SessionJson(stat.ephemeral_owner);
  json["data_length"] = stat.data_length;
  json["num_children"] = stat.num_children;
  return json;
}

Json SessionJson(SessionId session) {
  return session == SessionId(0) ? Json() : Json(HexText(static_cast<uint64_t>(session.value())));
}

Json ChangeJson(service::NotificationType type, std::string_view path, Zxid zxid) {
  return {{"type", ChangeName(type)}, {"path", path}, {"zxid", ZxidText(zxid)}};
}

std::optional<http::Response> Refusal(const Parameters& parameters, std::string_view path, bool sequential) {
  if (std::optional<http::Response> refusal = parameters.Refusal()) return refusal;
  const std::string_view problem = PathProblem(absl::StrCat(Sv(path), sequential ? "0" : ""));
  if (problem.empty()) return std::nullopt;
  return Failure(400, "BadArguments", absl::StrCat("invalid path \"", Sv(path), "\": ", Sv(problem)));
}

http::Response ReplyFailure(const Attempt& attempt, const service::Reply& reply) {
  const Explanation usual = ExplainError(reply.error, attempt);
  const bool unknown = reply.effect == service::Effect::kMayHaveBeenDone;
  std::string message = unknown ? absl::StrCat("the request to ", Sv(attempt.verb), " ", Sv(attempt.path),
                                               " may have been applied, so check before you repeat it: ")
                                : absl::StrCat("cannot ", Sv(attempt.verb), " ", Sv(attempt.path), ": ");
  message += reply.message.empty() ? usual.text : reply.message;
  if (attempt.deleted > 0) absl::StrAppend(&message, " (", attempt.deleted, " of its descendants were deleted)");
  Json body = ErrorJson(service::ErrorCodeName(reply.error), message);
  if (unknown) body["may_have_been_done"] = true;
  if (attempt.deleted > 0) body["deleted"] = attempt.deleted;
  return http::JsonResponse(usual.status, body);
}

service::Reply FailedReply(tree::Error error, std::string_view message) {
  service::Reply reply;
  reply.error = service::ToErrorCode(error);
  reply.message = message;
  return reply;
}

}  // namespace synod::console::znodes
