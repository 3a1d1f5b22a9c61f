// What the core reports about elections, leadership and truncations, so that the driver can log it. Events only
// describe: ignoring them changes nothing.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "coordinator/raft/consensus/types.h"

namespace synod::consensus {

// Why a server campaigns.
struct ElectionCause {
  enum class Kind : uint8_t {
    kStartup,             // no leader has been heard since the server started
    kLeaderSilent,        // the election timeout passed without an append from the leader
    kLeaderDisconnected,  // the connection to the leader closed
    kNoLeaderInTerm,      // a new term began, and no leader has been heard in it
    kSteppedDown,         // this server was the leader of the term
    kTransfer,            // the leader asked this server to take over
  };
  Kind kind = Kind::kStartup;
  ServerId last_leader;  // 0: none since the server started
};

// The answers of the voters to one round of requests, in ascending order. `granted` includes the candidate.
struct Tally {
  std::vector<ServerId> granted;
  std::vector<ServerId> refused;
  std::vector<ServerId> silent;
};

// A follower no longer knows a leader.
struct LeaderLost {
  Term term;
  ServerId leader;
  bool disconnected = false;  // otherwise the election timeout passed
};

// The server became a pre-candidate for `term`.
struct PreVoteStarted {
  Term term;
  ElectionCause cause;
  LogEnd log_end;
};

// The pre-vote found no majority within an election timeout. It continues, so this event repeats.
struct PreVoteFailed {
  Term term;
  Tally tally;
};

// The server became a candidate in `term`.
struct ElectionStarted {
  Term term;
  ElectionCause cause;
  LogEnd log_end;
  std::vector<ServerId> pre_votes;  // empty after a leadership transfer, which skips the pre-vote
};

struct ElectionEnded {
  enum class Result : uint8_t { kWon, kLost, kTimedOut };
  Term term;
  Result result = Result::kWon;
  Tally tally;
};

enum class VoteDecision : uint8_t {
  kGranted,
  kStaleTerm,
  kLeaderActive,  // this server is the leader or still follows one
  kAlreadyVoted,
  kLogBehind,
  kOwnPreVoteFirst,  // both are pre-candidates with equal logs, and this server has the lower identity
};

// This server decided on a request for a vote or pre-vote in `term`.
struct VoteDecided {
  bool pre_vote = false;
  ServerId candidate;
  Term term;
  VoteDecision decision = VoteDecision::kGranted;
  LogEnd candidate_log_end;
  // The state of this server at that moment.
  Term own_term;
  LogEnd own_log_end;
  ServerId voted_for;
  ServerId leader;
};

// A candidate did not count an answer, because its sender is not a voter.
struct VoteIgnored {
  Term term;  // the candidate's own
  Identity sender;
};

// A leader, candidate or pre-candidate became a follower.
struct SteppedDown {
  enum class Reason : uint8_t {
    kHigherTerm,   // `peer` is in `new_term`
    kTransferred,  // `peer`, the target of the transfer, campaigns in `new_term`
    kQuorumLost,
    kRemoved,
    kDiskStalled,
    kLogDamaged,
    kSnapshotInstalled,
    kTermReused,  // `peer` has committed entries of this term that the leader lacks (D15)
  };
  Term term;
  bool was_leader = false;
  Reason reason = Reason::kHigherTerm;
  ServerId peer;
  Term new_term;
  std::vector<ServerId> silent;  // of a leader: the voters that did not answer within the election timeout
};

struct TransferStarted {
  ServerId target;
  bool disk_stalled = false;  // otherwise the driver asked for it
};

struct TransferTimedOut {
  ServerId target;
};

// The uncommitted entries [first, last] were removed, because they conflict with the log of `leader`.
struct LogTruncated {
  LogIndex first;
  LogIndex last;
  ServerId leader;
};

using Event = std::variant<LeaderLost, PreVoteStarted, PreVoteFailed, ElectionStarted, ElectionEnded, VoteDecided,
                           VoteIgnored, SteppedDown, TransferStarted, TransferTimedOut, LogTruncated>;

}  // namespace synod::consensus
