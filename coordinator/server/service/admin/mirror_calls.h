// The calls by which `synod migrate` writes and reads the mirror.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/migration_gate.h"

namespace synod::service {

// Invariants: every call is answered exactly once. A command is submitted at most once: when its outcome may be lost,
// the call fails as Unavailable, and the caller sends it again.
class MirrorCalls {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<MirrorDescription>)>;
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    LeaderChannel& leader;
    const MigrationGate& gate;
  };
  explicit MirrorCalls(const Dependencies& deps) : deps_(deps) {}

  // As Service::Mirror.
  void Start(std::optional<statemachine::Operation> operation, Done done);
  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome);
  // Call periodically and when a leader has become available: sends what waits, and checks deadlines.
  void Sweep(absl::Duration now);
  // For a change of leader and for an installed snapshot.
  void FailSubmitted(const std::string& why);
  void FailAllForShutdown();

 private:
  enum class Step : uint8_t { kWaiting, kBarrier, kSubmitted };
  struct Call {
    std::string command;  // empty for a read
    Done done;
    absl::Duration since;
    Step step = Step::kWaiting;
    bool begins = false;
    bool checked = false;  // against the state after a read barrier
  };

  absl::StatusOr<std::string> Encode(uint64_t number, statemachine::Operation operation) const;
  void Send(uint64_t number, Call& call);
  void OnBarrier(uint64_t number, bool passed);
  std::vector<uint64_t> Numbers() const;
  MirrorDescription Describe() const;
  void Finish(uint64_t number, absl::StatusOr<MirrorDescription> result);

  const Dependencies deps_;
  std::map<uint64_t, Call> calls_;  // by Origin::request
};

}  // namespace synod::service
