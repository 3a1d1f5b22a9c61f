#include "coordinator/server/service/admin/admin_operations.h"

#include <utility>

#include "coordinator/base/log.h"

namespace synod::service {
namespace {

constexpr absl::Duration kTransferTimeout = absl::Seconds(2);

absl::Status NotRunningError() { return absl::UnavailableError("the server is starting or shutting down"); }
absl::Status ShuttingDownError() { return absl::UnavailableError("the server is shutting down"); }

}  // namespace

void AdminOperations::TransferLeadership(ServerId target, TransferDone done) {
  if (!deps_.leader.running()) return done(NotRunningError());
  switch (deps_.leader.node().TransferLeadership(target)) {
    case consensus::ProposeResult::kAccepted:
      transfers_.push_back({deps_.clock.Monotonic() + kTransferTimeout, std::move(done)});
      return;
    case consensus::ProposeResult::kNotLeader:
      return done(absl::FailedPreconditionError("this server is not the leader; send the request to the leader"));
    case consensus::ProposeResult::kTransferring:
      return done(absl::FailedPreconditionError("a leadership transfer is already in progress"));
    case consensus::ProposeResult::kChangePending:
    case consensus::ProposeResult::kTermNotStarted:
    case consensus::ProposeResult::kInvalid:
      return done(absl::FailedPreconditionError("the target is not a connected voter that can become the leader"));
  }
}

void AdminOperations::TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<Service::SnapshotDone>)> done) {
  if (!deps_.leader.running()) return done(NotRunningError());
  deps_.leader.node().TakeSnapshot([this, began = deps_.clock.Monotonic(), done = std::move(done),
                                    token = deps_.scope.token()](absl::StatusOr<uint64_t> records) mutable {
    if (!records.ok()) return done(records.status());
    if (token.cancelled()) return done(ShuttingDownError());
    done(Service::SnapshotDone{deps_.leader.node().Status().snapshot_index, *records, deps_.clock.Monotonic() - began});
  });
}

void AdminOperations::OnLeader(ServerId leader) {
  if (leader == ServerId(0) || leader == deps_.leader.node().self()) return;
  for (Transfer& transfer : std::exchange(transfers_, {})) transfer.done(leader);
}

void AdminOperations::CheckTimeouts(absl::Duration now) {
  for (Transfer& transfer : std::exchange(transfers_, {})) {
    if (transfer.deadline > now) {
      transfers_.push_back(std::move(transfer));
      continue;
    }
    SLOG_WARN_LIMITED("leadership transfer timed out: no other server became the leader within {} ms",
                      absl::ToInt64Milliseconds(kTransferTimeout));
    transfer.done(absl::DeadlineExceededError("the leadership transfer timed out; no other server became the leader"));
  }
}

void AdminOperations::FailAllForShutdown() {
  for (Transfer& transfer : std::exchange(transfers_, {})) transfer.done(ShuttingDownError());
}

}  // namespace synod::service
