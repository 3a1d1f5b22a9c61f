// The way of a command into the log: a leader admits and batches it, and any other server forwards it to the leader
// within the credit that the leader granted (L2, L5, L6, L11).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/log_storage.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/batch_delay.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/raft/node/forwarding.h"
#include "coordinator/raft/node/peer_table.h"
#include "coordinator/raft/node/proposals.h"

namespace synod::node {

// Loop only. Invariant: every command that is proposed was admitted in the same term, after an entry of that term was
// applied. The queue is emptied whenever the leader changes; the service then submits its commands again (S2).
class Proposer {
 public:
  struct Options {
    ServerId self;
    std::vector<Seed> seeds;
    uint64_t entry_bytes_max = 0;
    uint64_t queue_bytes_max = 0;
    uint64_t forward_credit_bytes = 0;
  };
  struct Dependencies {
    const Clock* clock = nullptr;
    const interfaces::LogStorage* log = nullptr;
    interfaces::StateMachine* state_machine = nullptr;
    interfaces::Transport* transport = nullptr;
    const PeerTable* peers = nullptr;
    // Encodes the command that raises the state machine version.
    std::function<std::string(uint32_t version)> make_raise_version;
    BatchDelay* delay = nullptr;
  };

  Proposer(Options options, Dependencies dependencies);

  // Whether this server, as leader, has applied an entry of its term, and with it all that earlier leaders committed.
  bool own_term_applied() const { return own_term_applied_; }
  uint64_t queued_bytes() const { return proposals_.bytes(); }
  // What the next entry will carry. Meaningful only while own_term_applied().
  interfaces::BatchTimes Times() const;

  // Whether a command of `bytes` fits into the queue. A refusal arms TakeDrained.
  bool CheckRoom(size_t bytes);
  // True once after a refusal, when the queue is less than half full.
  bool TakeDrained();
  // Queues a command to be forwarded.
  void Enqueue(std::string command);
  // Queues the command to be proposed, or the refusal that replaces it. `from` is the forwarding server, or 0.
  // REQUIRES own_term_applied().
  void Admit(const consensus::Core& core, ServerId from, std::string command, interfaces::Shortage shortage);
  // Proposes one entry, unless it is better to wait for the previous one. The log may have as many
  // `unsynced_bytes` as the queue holds. REQUIRES own_term_applied().
  void MaybePropose(consensus::Core& core, uint64_t unsynced_bytes);
  // A leader returns the credit of the commands that it proposed. Any other server forwards what its credit allows.
  void Flush(const consensus::Core& core);

  void OnRoleChange(bool was_leader, bool is_leader);
  void OnOwnTermApplied(Term term);
  void GrantInitialCredit(ServerId peer, Term term);
  void OnCredit(const interfaces::ForwardCredit& credit) { credit_.Grant(credit.term, credit.bytes); }
  void OnLeaderDisconnected() { credit_.Clear(); }
  // True once for each leader and each connection to it, when it can take commands: all unanswered commands must then
  // be submitted again.
  bool TakeResubmit(const consensus::Core& core);

 private:
  void ReturnCredit(Term term);
  void Forward(ServerId leader, Term term);
  bool RaiseVersion(const consensus::Configuration& configuration, const std::string& command);

  const Options options_;
  const Dependencies deps_;
  Proposals proposals_;
  ForwardCredit credit_;
  bool own_term_applied_ = false;
  bool refused_ = false;
  uint32_t version_proposed_ = 0;
  std::tuple<Term, ServerId, uint64_t> resubmitted_to_;  // term, leader and connection number
  // The log clock is its value at the start of the term plus the monotonic time since then.
  uint64_t log_clock_base_us_ = 0;
  absl::Duration log_clock_since_;
};

}  // namespace synod::node
