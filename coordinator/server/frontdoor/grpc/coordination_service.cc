#include "coordinator/server/frontdoor/grpc/coordination_service.h"

#include <utility>

#include "coordinator/server/frontdoor/grpc/convert.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "coordinator/server/frontdoor/grpc/watch_reactor.h"

namespace synod::frontdoor {
namespace {

// Deletes itself.
class DeniedWatch final : public grpc::ServerWriteReactor<v1::WatchResponse> {
 public:
  explicit DeniedWatch(grpc::Status status) { Finish(std::move(status)); }
  void OnDone() override { delete this; }
};

}  // namespace

grpc::ServerUnaryReactor* CoordinationService::Call(grpc::CallbackServerContext* context,
                                                    const v1::CallRequest* request, v1::CallReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  v1::CallRequest copy = *request;
  const GrpcCaller caller = env_->authorizer->CallerOf(context->peer());
  service::CallRequest call = FromProto(&copy, caller.address);
  caller.AddTo(&call.credentials);
  grpc::Status allowed = env_->authorizer->LogIn(&call.credentials, call.address);
  if (allowed.ok())
    allowed = env_->authorizer->CheckMethod("synod.v1.Coordination.Call", call.credentials, call.address);
  if (!allowed.ok()) {
    service::Reply denial;
    denial.error = service::ToErrorCode(tree::Error::kAuthFailed);
    denial.message = allowed.error_message();
    reactor->Finish({allowed.error_code(), allowed.error_message(), ToStatus(denial).error_details()});
    return reactor;
  }
  env_->loop->Post([env = env_, reactor, reply, call = std::move(call)]() mutable {
    const bool read = !service::IsWrite(call.request.operation);
    env->service->Call(std::move(call), [reactor, reply, read](service::Reply answer) {
      if (read) RefuseIfTooLarge(RoughSize(answer), kReplyBytesMax, &answer);
      if (answer.error != service::ErrorCode::kOk) {
        reactor->Finish(ToStatus(answer));
        return;
      }
      ToProto(std::move(answer), reply->mutable_reply());
      reactor->Finish(grpc::Status::OK);
    });
  });
  return reactor;
}

grpc::ServerWriteReactor<v1::WatchResponse>* CoordinationService::Watch(grpc::CallbackServerContext* context,
                                                                        const v1::WatchRequest* request) {
  v1::WatchRequest copy = *request;
  const GrpcCaller caller = env_->authorizer->CallerOf(context->peer());
  service::WatchStreamRequest watch = FromProto(&copy, caller.address);
  caller.AddTo(&watch.credentials);
  grpc::Status allowed = env_->authorizer->LogIn(&watch.credentials, watch.address);
  if (allowed.ok())
    allowed = env_->authorizer->CheckMethod("synod.v1.Coordination.Watch", watch.credentials, watch.address);
  if (!allowed.ok()) return new DeniedWatch(std::move(allowed));
  return new WatchReactor(env_, std::move(watch), caller.peer);  // deletes itself
}

}  // namespace synod::frontdoor
