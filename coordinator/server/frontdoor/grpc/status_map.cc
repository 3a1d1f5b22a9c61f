#include "coordinator/server/frontdoor/grpc/status_map.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/error_table.h"
#include "coordinator/server/frontdoor/grpc/wire_enums.h"
#include "synod/v1/coordination.pb.h"
#include "synod/v1/rpc_status.pb.h"

namespace synod::frontdoor {
namespace {

grpc::StatusCode CodeOf(service::CloseReason reason) {
  switch (reason) {
    case service::CloseReason::kSessionClosed:
      return grpc::StatusCode::OK;
    case service::CloseReason::kSessionExpired:
    case service::CloseReason::kAuthFailed:
      return grpc::StatusCode::UNAUTHENTICATED;
    case service::CloseReason::kMoved:
      return grpc::StatusCode::ABORTED;
    case service::CloseReason::kOverloaded:
      return grpc::StatusCode::RESOURCE_EXHAUSTED;
    case service::CloseReason::kNoQuorum:
    case service::CloseReason::kBehind:
    case service::CloseReason::kResume:
    case service::CloseReason::kShutdown:
      return grpc::StatusCode::UNAVAILABLE;
    case service::CloseReason::kProtocolError:
      return grpc::StatusCode::INVALID_ARGUMENT;
  }
  return grpc::StatusCode::INTERNAL;
}

grpc::StatusCode CodeOf(tree::Error error) {
  switch (error) {
#define SYNOD_ROW(name, proto, grpc_code, zookeeper) \
  case tree::Error::k##name:                         \
    return grpc::StatusCode::grpc_code;
    SYNOD_OPERATION_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
  }
  return grpc::StatusCode::FAILED_PRECONDITION;
}

grpc::StatusCode CodeOf(service::ErrorCode code) {
  switch (code) {
#define SYNOD_ROW(name, proto, grpc_code, zookeeper) \
  case service::ErrorCode::k##name:                  \
    return grpc::StatusCode::grpc_code;
    SYNOD_SERVER_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
    case service::ErrorCode::kNotReadOnly:  // never over gRPC
      return grpc::StatusCode::UNAVAILABLE;
    case service::ErrorCode::kOk:
      break;
  }
  return CodeOf(service::ToTreeError(code));
}

}  // namespace

grpc::Status ToStatus(service::CloseReason reason, const std::string& message) {
  grpc::StatusCode code = CodeOf(reason);
  if (code == grpc::StatusCode::OK) return grpc::Status::OK;
  std::string_view name = CloseReasonName(reason);
  std::string text(name);
  if (!message.empty() && message != name) absl::StrAppend(&text, ": ", message);
  return grpc::Status(code, text);
}

grpc::Status ToStatus(service::WatchEnd reason) {
  switch (reason) {
    case service::WatchEnd::kEventsLost:
      return {grpc::StatusCode::OUT_OF_RANGE,
              "the cursor is older than the oldest event on this server; reload the cached data and watch without a "
              "cursor"};
    case service::WatchEnd::kBadArguments:
      return {grpc::StatusCode::INVALID_ARGUMENT, "the path or an option is malformed"};
    case service::WatchEnd::kAuthFailed:
      return {grpc::StatusCode::UNAUTHENTICATED, "a credential was rejected"};
    case service::WatchEnd::kOverloaded:
      return {grpc::StatusCode::RESOURCE_EXHAUSTED,
              "this server is short of Watch streams or of memory for watches; close some or try another server"};
    case service::WatchEnd::kLimitExceeded:
      return {grpc::StatusCode::RESOURCE_EXHAUSTED,
              "this client has reached its limit of watches on this server; close some or have the limit raised"};
    case service::WatchEnd::kNoQuorum:
      return {grpc::StatusCode::UNAVAILABLE,
              "this server has no quorum or serves no clients (see `synod ensemble status`); resume from the last "
              "cursor on another server"};
    case service::WatchEnd::kResume:
      return {grpc::StatusCode::UNAVAILABLE, "the server installed a snapshot; resume from the last cursor"};
    case service::WatchEnd::kShutdown:
      return {grpc::StatusCode::UNAVAILABLE, "server stopping; resume from the last cursor on another server"};
  }
  return {grpc::StatusCode::INTERNAL, "unknown reason"};
}

grpc::Status ToStatus(const service::Reply& reply) {
  v1::Error error;
  error.set_code(ToWire(reply.error));
  error.set_effect(ToWire(reply.effect));
  std::string text(ErrorCodeName(reply.error));
  if (!reply.message.empty()) absl::StrAppend(&text, ": ", reply.message);
  error.set_message(text);
  grpc::StatusCode code = CodeOf(reply.error);
  v1::RpcStatus details;
  details.set_code(code);
  details.set_message(text);
  details.add_details()->PackFrom(error);
  return grpc::Status(code, text, details.SerializeAsString());
}

grpc::Status ToStatus(const absl::Status& status) {
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()), std::string(status.message()));
}

}  // namespace synod::frontdoor
