#include "coordinator/server/service/admin/forced_expiries.h"

#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::service {
namespace {

constexpr size_t kMaxForcedExpiries = 64;
constexpr absl::Duration kForcedExpiryTimeout = absl::Seconds(30);

}  // namespace

void ForcedExpiries::Start(SessionId session, Done done) {
  if (!deps_.leader.running() || !deps_.leader.refusal().empty() || calls_.size() >= kMaxForcedExpiries) {
    return done(ExpireResult::kUnavailable);
  }
  const uint64_t number = next_number_++;
  calls_.emplace(number, Call{session, std::move(done), deps_.clock.Monotonic()});
  AdvanceOne(number);
}

// A `done` may start calls or stop the service, so no iterator is kept.
void ForcedExpiries::AdvanceAll() {
  for (auto call = calls_.begin(); call != calls_.end();) {
    const uint64_t number = call->first;
    AdvanceOne(number);
    call = calls_.upper_bound(number);
  }
}

void ForcedExpiries::AdvanceOne(uint64_t number) {
  Call& call = calls_.at(number);
  const sessions::Session* stored = deps_.state.sessions().Find(call.session);
  if (deps_.migration.mirroring()) return Finish(number, ExpireResult::kMirroring);
  if (call.step == Step::kSessionFound && stored == nullptr) return Finish(number, ExpireResult::kExpired);
  const absl::Duration now = deps_.clock.Monotonic();
  if (now - call.since >= kForcedExpiryTimeout || deps_.leader.UnavailableFor(deps_.config.hold_max, now)) {
    return Fail(number);
  }
  if (!deps_.leader.available()) return;
  if (call.step == Step::kNeedsBarrier) {
    call.step = Step::kInBarrier;
    deps_.leader.ReadBarrier([this, number](bool passed) { OnBarrier(number, passed); });
  } else if (call.step == Step::kSessionFound) {
    if (stored->closing()) {
      call.may_take_effect = true;  // the leader deletes the remaining ephemeral znodes
    } else if (call.submitted != stored->generation()) {
      Submit(call, stored->generation());
    }
  }
}

void ForcedExpiries::OnBarrier(uint64_t number, bool passed) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  Call& call = found->second;
  call.step = passed ? Step::kSessionFound : Step::kNeedsBarrier;
  if (!passed) return;
  if (deps_.state.sessions().Find(call.session) == nullptr) return Finish(number, ExpireResult::kNoSession);
  AdvanceOne(number);
}

void ForcedExpiries::Submit(Call& call, OwnerGeneration generation) {
  statemachine::Command command;
  command.operation = statemachine::ExpireSessionOp{call.session, generation};
  if (!deps_.leader.Submit(statemachine::EncodeCommand(command))) return;
  call.submitted = generation;
  if (std::exchange(call.may_take_effect, true)) return;
  SLOG_INFO("expiring session 0x{:x} at an administrator's request", static_cast<uint64_t>(call.session.value()));
}

void ForcedExpiries::OnLeaderAvailable() {
  for (auto& [number, call] : calls_) call.submitted.reset();
  Advance();
}

void ForcedExpiries::FailAllForShutdown() {
  while (!calls_.empty()) Fail(calls_.begin()->first);
}

void ForcedExpiries::Fail(uint64_t number) {
  Finish(number, calls_.at(number).may_take_effect ? ExpireResult::kUnknown : ExpireResult::kUnavailable);
}

void ForcedExpiries::Finish(uint64_t number, ExpireResult result) {
  auto call = calls_.extract(number);
  call.mapped().done(result);
}

}  // namespace synod::service
