// Expires sessions at an operator's request, from any server (S11).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/server/service/admin/inspection.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/migration_gate.h"

namespace synod::service {

// An expiry names a generation and is harmless when repeated. So a call ignores outcomes: it watches the applied state,
// and submits again whenever the generation or the leader changes.
// Invariant: every call is answered exactly once.
class ForcedExpiries {
 public:
  using Done = absl::AnyInvocable<void(ExpireResult)>;
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    LeaderChannel& leader;
    const MigrationGate& migration;
  };
  explicit ForcedExpiries(const Dependencies& deps) : deps_(deps) {}

  void Start(SessionId session, Done done);
  // Call after each command or snapshot, and periodically.
  void Advance() {
    if (!calls_.empty()) AdvanceAll();
  }
  void OnLeaderAvailable();
  void FailAllForShutdown();

 private:
  // The read barrier ensures that kNoSession is never said of a session that this server has yet to hear of.
  enum class Step : uint8_t { kNeedsBarrier, kInBarrier, kSessionFound };
  struct Call {
    SessionId session;
    Done done;
    absl::Duration since;
    Step step = Step::kNeedsBarrier;
    std::optional<OwnerGeneration> submitted = {};  // to the present leader
    bool may_take_effect = false;
  };

  void AdvanceAll();
  void AdvanceOne(uint64_t number);
  void OnBarrier(uint64_t number, bool passed);
  void Submit(Call& call, OwnerGeneration generation);
  void Fail(uint64_t number);
  void Finish(uint64_t number, ExpireResult result);

  const Dependencies deps_;
  std::map<uint64_t, Call> calls_;
  uint64_t next_number_ = 1;
};

}  // namespace synod::service
