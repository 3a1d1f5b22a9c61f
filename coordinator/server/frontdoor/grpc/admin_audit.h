// Audits the administrative operations that arrive over gRPC (A17).
#pragma once

#include <grpcpp/support/server_callback.h>

#include <functional>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::frontdoor {

// Audits the result and finishes the call with it.
using FinishAudited = std::function<void(const absl::Status&)>;

// Runs `start` on the loop once `record` is synced; if that fails, finishes the call with the reason instead. Call it
// on the loop. With a null `sink`, `start` runs at once.
void StartAudited(audit::Sink* sink, Executor* loop, audit::Record record, grpc::ServerUnaryReactor* reactor,
                  absl::AnyInvocable<void(FinishAudited)> start);

}  // namespace synod::frontdoor
