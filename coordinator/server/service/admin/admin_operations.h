// The operations that an operator can start on a server.
#pragma once

#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/service.h"

namespace synod::service {

// Invariant: every accepted leadership transfer is answered exactly once: by a new leader, its deadline or shutdown.
class AdminOperations {
 public:
  using TransferDone = absl::AnyInvocable<void(absl::StatusOr<ServerId>)>;
  struct Dependencies {
    const Clock& clock;
    const TaskScope& scope;
    const LeaderChannel& leader;
  };
  explicit AdminOperations(const Dependencies& deps) : deps_(deps) {}

  // As in Service.
  void TransferLeadership(ServerId target, TransferDone done);
  void TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<Service::SnapshotDone>)> done);

  // `leader` is 0 if none is known.
  void OnLeader(ServerId leader);
  void CheckTimeouts(absl::Duration now);
  void FailAllForShutdown();

 private:
  struct Transfer {
    absl::Duration deadline;
    TransferDone done;
  };

  const Dependencies deps_;
  std::vector<Transfer> transfers_;
};

}  // namespace synod::service
