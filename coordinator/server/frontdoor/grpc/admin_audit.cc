#include "coordinator/server/frontdoor/grpc/admin_audit.h"

#include <string>
#include <utility>

#include "coordinator/server/frontdoor/grpc/status_map.h"

namespace synod::frontdoor {

void StartAudited(audit::Sink* sink, Executor* loop, audit::Record record, grpc::ServerUnaryReactor* reactor,
                  absl::AnyInvocable<void(FinishAudited)> start) {
  FinishAudited finish = [sink, record, reactor](const absl::Status& status) {
    audit::Record outcome = record;
    outcome.result = status.ok() ? audit::Result::kSuccess : audit::Result::kFailure;
    if (!status.ok()) outcome.detail = std::string(status.message());
    if (sink != nullptr) sink->Write(std::move(outcome));
    reactor->Finish(ToStatus(status));
  };
  if (sink == nullptr) return start(std::move(finish));
  record.result = audit::Result::kInvoked;
  sink->WriteSynced(std::move(record), [loop, finish, start = std::move(start)](const absl::Status& synced) mutable {
    // Not UNAVAILABLE, which clients take for a server that is down.
    if (!synced.ok()) return finish(absl::FailedPreconditionError(synced.message()));
    loop->Post([finish, start = std::move(start)]() mutable { start(std::move(finish)); });
  });
}

}  // namespace synod::frontdoor
