// Decides from the servers' reports who leads, who is up, and whether there is a quorum. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// A server's wall clock minus the monotonic clock of the server that asked. It was read between the query and the
// answer, so only its bounds are known.
struct ClockOffset {
  absl::Duration min, max;
};

struct ServerView {
  static constexpr uint64_t kLaggingEntries = 1000;

  uint32_t id = 0;
  std::string address;
  bool voter = false;
  bool pending = false;                  // listed, but not yet in its role
  const v1::PeerState* state = nullptr;  // null: it did not answer
  bool reachable = false;                // from this server: it answered, or is too old to answer but connected
  bool slow = false;  // it missed the deadline, but is connected to this server, so it sent something within seconds
  bool up = false;    // it follows the leader; without a quorum, it can take part in an election
  std::optional<uint64_t> lag;       // in entries
  std::optional<ClockOffset> clock;  // release 0.4 reports none

  bool lagging() const { return lag.value_or(0) >= kLaggingEntries; }
};

// Points into the answers that it was made from.
struct EnsembleView {
  uint32_t self = 0;
  const v1::PeerState* own = nullptr;
  const v1::PeerState* best = nullptr;  // the leader's report; without one, this server's
  std::vector<ServerView> servers;      // by id
  uint64_t term = 0;
  std::optional<uint32_t> leader;  // set only with a quorum
  uint32_t voters = 0;
  uint32_t voters_up = 0;

  uint32_t majority() const { return voters / 2 + 1; }
  uint32_t failures_tolerated() const { return leader && voters_up > majority() ? voters_up - majority() : 0; }
};

// REQUIRES the answer of `self`.
EnsembleView ViewOf(uint32_t self, const Answers& answers);

}  // namespace synod::inspect
