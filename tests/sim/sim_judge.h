// What must be true of an ensemble, once it has come to rest unless said otherwise, and of what its clients were told.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/state/statemachine/state_machine.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/sim_client.h"

namespace synod::sim {

using Clients = std::vector<std::unique_ptr<SimClient>>;

bool HasChildren(const statemachine::StateMachine& state, const std::string& path);

// Each returns what is wrong; nullopt: nothing.

// Exactly once (S2): every acknowledged sequential create is there, and there are no more than were asked for.
std::optional<std::string> JudgeSequential(const statemachine::StateMachine& state, const Clients& clients);
// S1: an ephemeral belongs to a session that lives.
std::optional<std::string> JudgeEphemerals(const statemachine::StateMachine& state);
// L5: no TTL znode ended before its time, as the fastest clock may count it.
std::optional<std::string> JudgeTtl(const EventTruth& truth, const Clients& clients, uint32_t time_per_mille);
std::optional<std::string> JudgeHistory(const testing::RegisterHistory& history, bool verbose);
// S6, S7, at any time: the leader, with these `silences` (SimServer::Silences), has heard of each session no earlier
// than its client believes. Waiting for an expiry would miss every error smaller than the third of the timeout that
// clients keep in hand.
std::optional<std::string> JudgeSignsOfLife(const std::map<SessionId, absl::Duration>& silences,
                                            const Clients& clients);

}  // namespace synod::sim
