// Requests without a session.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/server/service/admin/auditor.h"
#include "coordinator/server/service/catch_up_list.h"
#include "coordinator/server/service/leader/quorum_monitor.h"
#include "coordinator/server/service/migration_gate.h"
#include "coordinator/server/service/read_turns.h"
#include "coordinator/server/service/server_resources.h"
#include "coordinator/server/service/write_encoder.h"

namespace synod::service {

// Invariants: every call is answered exactly once; a write is submitted at most once, because nothing would detect a
// duplicate, so only the caller may retry it (S2); FlowControl counts the bytes of every unanswered call.
class UnaryCalls {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
    LoadMeter& load;
    FlowControl& flow;
    LeaderChannel& leader;
    const QuorumMonitor& quorum;
    WriteEncoder& encoder;
    ReadTurns& turns;
    Auditor& auditor;
    const MigrationGate& migration;
    ServerResources& resources;
  };
  explicit UnaryCalls(const Dependencies& deps) : deps_(deps) {}

  // As Service::Call.
  void Start(CallRequest&& request, CallDone done);
  void OnCommandApplied(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void OnReadTurn(uint64_t number);

  bool CaughtUpWithACaller() const { return catching_up_.AnyReached(deps_.state.last_zxid()); }
  // Continues the reads for which this server has caught up, and fails those that have waited too long.
  void ResumeCatchingUp(absl::Duration now);

  // Submitted writes may have been lost, so they get a deadline.
  void OnLeaderChanged(absl::Duration now);
  // Submits the writes that waited for a leader.
  void OnLeaderAvailable();
  void OnSnapshotInstalled();
  // Fails the calls that are past their deadline and retries failed read barriers.
  void CheckTimeouts(absl::Duration now);
  void FailAll(std::string_view message);
  void FailAllForShutdown() { FailAll("the server is shutting down"); }

  // Visits every call.
  uint64_t SumBytes() const;

 private:
  enum class WaitsFor : uint8_t {
    kLeader,   // a write that is not submitted
    kOutcome,  // a submitted write
    kCatchUp,  // a read whose caller has seen more than this server has applied (S9)
    kBarrier,
    kBarrierRetry,
    kTurn,  // a large read (L12)
  };
  struct Call {
    Call(ServerResources& resources, std::string_view address)
        : slot(resources.unary_calls, address), memory(resources.request_bytes, address) {}

    SharedResource::Share slot;
    SharedResource::Share memory;
    uint64_t number = 0;
    CallRequest input;  // without its credentials
    access::IdentitySet identities;
    CallDone done;
    WaitsFor waits_for = WaitsFor::kLeader;
    absl::Duration since;
    absl::Duration deadline = absl::InfiniteDuration();
    std::string command;
    Limit limit = Limit::kNone;
    uint64_t bytes = 0;
  };

  bool HasRoom(const Call& call);
  Call* Find(uint64_t number);
  // `visit` may finish calls.
  void ForEachWaitingFor(WaitsFor what, absl::FunctionRef<void(Call&)> visit);
  void StartWrite(Call& call);
  void SubmitWrite(Call& call);
  void StartRead(Call& call);
  void StartBarrier(Call& call);
  void AdmitRead(Call& call);
  // These destroy the call.
  void AnswerRead(Call& call);
  void FailOnDeadline(Call& call);
  void Fail(Call& call, ErrorCode error, std::string_view message);
  void Finish(Call& call, Reply&& reply, std::string_view path);

  const Dependencies deps_;
  absl::btree_map<uint64_t, std::unique_ptr<Call>> calls_;  // by number
  CatchUpList<uint64_t> catching_up_;
};

}  // namespace synod::service
