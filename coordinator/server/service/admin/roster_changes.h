// Takes requests to change the roster, and answers each when its change has ended (M5).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "coordinator/server/service/admin/reconfigure.h"
#include "coordinator/server/service/connection_table.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/service.h"

namespace synod::service {

// A request passes a read barrier, is checked against the roster, and is logged as a target. The command names the
// state that it was computed from, so it takes effect at most once and may be sent again.
// Invariant: every request is answered exactly once.
class RosterChanges {
 public:
  using Done = absl::AnyInvocable<void(ReconfigureResult)>;
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    ConnectionTable& connections;
    LeaderChannel& leader;
    const ServiceDependencies& host;
    const TaskScope& scope;
  };
  explicit RosterChanges(const Dependencies& deps) : deps_(deps) {}

  void Start(ReconfigureRequest request, Done done);

  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome) {
    if (!calls_.empty()) OnCommandWhileWaiting(command, outcome);
  }
  void OnLeaderAvailable();
  void OnSnapshotInstalled();
  // Call periodically: repeats failed barriers and checks deadlines.
  void Sweep(absl::Duration now);
  void FailAllForShutdown();

 private:
  enum class AuditLine : uint8_t { kNone, kSyncing, kSynced };
  struct Call {
    ReconfigureRequest request;
    Done done;
    absl::Duration since;
    bool needs_barrier = true;
    AuditLine audit_line = AuditLine::kNone;
    std::string command;  // once it is planned
    uint64_t origin = 0;  // the request number in `command`
    Zxid change;          // once the target is applied
  };

  void OnCommandWhileWaiting(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void StartBarrier(uint64_t id);
  void Plan(uint64_t id);
  void SyncAuditLine(uint64_t id);
  void Submit(Call& call);
  void OnOutcome(uint64_t id, const statemachine::Command& command, const statemachine::Outcome& outcome);
  void OnResult(uint64_t id, const statemachine::SettleRosterOp& settled);
  std::string ExplainVersionRefusal() const;
  void Refuse(uint64_t id, roster::Error error, std::string message);
  void GiveUp(uint64_t id, const std::string& why);
  void Finish(uint64_t id, ReconfigureResult result);
  // `visit` may finish any call.
  template <typename Visit>
  void ForEach(Visit visit);

  const Dependencies deps_;
  std::map<uint64_t, Call> calls_;
};

}  // namespace synod::service
