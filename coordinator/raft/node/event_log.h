// Turns what happens in the ensemble into log lines: formation, elections, step-downs, truncations and membership.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/output.h"
#include "coordinator/raft/node/formation.h"

namespace synod::node {

// Loop only.
//
// An election, its result, a step-down and a truncation are always logged. What a partition or a flapping connection
// repeats without a new term (a pre-vote, the answer to one, the loss of the same leader) is logged the first time and
// then at doubling intervals; the occurrences in between are debug lines. The term is part of what must be equal for an
// event to count as a repeat, so no line about a new term is ever held back.
class EventLog {
 public:
  enum class Level : uint8_t { kDebug, kInfo, kWarn };
  using Sink = std::function<void(Level, const std::string&)>;

  // Writes to the log of the process.
  EventLog();
  explicit EventLog(Sink sink);

  void OnFormation(const FormationDecision& decision);
  void OnEvent(const consensus::Event& event, absl::Duration now);
  void OnConfiguration(const consensus::Configuration& configuration);
  void OnRoleChange(const consensus::RoleChange& change);

 private:
  // The kind of event, its term, the peer, and a detail such as the reason of a refusal.
  using RepeatKey = std::tuple<size_t, Term, ServerId, int>;
  struct Repeat {
    absl::Duration last_seen;
    absl::Duration quiet_until;
    absl::Duration interval;
    uint64_t suppressed = 0;
  };

  // Returns how often the event was suppressed since it was last logged, or nullopt to suppress it.
  std::optional<uint64_t> Admit(const RepeatKey& key, absl::Duration now);

  const Sink sink_;
  std::map<RepeatKey, Repeat> repeats_;
  std::string waiting_for_;  // why no ensemble exists yet, as last logged
  std::optional<consensus::Configuration> configuration_;
  std::optional<consensus::RoleChange> announced_;  // empty after a line that says that there is no leader
};

// The prefix of a server's log lines, such as "2L t7": its id, role and term.
std::string LogPrefix(ServerId self, const consensus::RoleChange& role);

}  // namespace synod::node
