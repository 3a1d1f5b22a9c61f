// Acts on the roster: tells the transport whom to dial, shares the roster with the peers, and on a leader decides who
// receives the log and changes the configuration (M1, M4, M6, D10).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/ensemble_member.h"
#include "coordinator/raft/node/membership_keeper.h"
#include "coordinator/raft/node/peer_table.h"
#include "coordinator/raft/node/roster_planner.h"
#include "coordinator/raft/node/roster_view.h"
#include "coordinator/raft/node/snapshot_sender.h"

namespace synod::node {

// Loop only. Invariant: roster() is a committed state, and its revision never falls. It may be ahead of the state
// machine, because a peer told of it; a leader's steps follow the applied state alone.
class RosterDriver {
 public:
  struct Dependencies {
    interfaces::Transport* transport = nullptr;
    const interfaces::StateMachine* state_machine = nullptr;
    const PeerTable* peers = nullptr;
    const EnsembleMember* member = nullptr;
    const SnapshotSender* snapshots = nullptr;
  };

  // `seeds`: the server.N lines of this server's file.
  RosterDriver(const consensus::Identity& self, std::vector<Seed> seeds, const Dependencies& dependencies);

  const RosterView& roster() const { return roster_; }
  // Neither the roster nor the target lists this server.
  bool removed() const { return roster_.state.online() && !roster_.Lists(self_.server); }

  void Start();
  // Tells the core of a peer of this ensemble. A leader begins to replicate to a listed one that is not a member.
  void Introduce(consensus::Core& core, const interfaces::PeerHello& hello) const;
  void IntroduceAll(consensus::Core& core) const;
  void OnNotice(const interfaces::RosterNotice& notice) { Learn(notice.state); }
  void Tick(const consensus::Core& core, absl::Duration now);
  // For a leader that has applied an entry of its term, after Tick: takes the next step. Returns a command to log.
  std::optional<std::string> Lead(consensus::Core& core, absl::Duration now);

 private:
  void ReadApplied();
  void Learn(const std::string& encoded);
  void SetPeers(const consensus::Configuration& configuration, bool search);
  void TellPeers();
  void UpdateGuest(consensus::Core& core, const consensus::Identity& peer) const;
  std::map<ServerId, RosterPlanner::Peer> UsablePeers() const;

  const consensus::Identity self_;
  const std::vector<Seed> seeds_;
  const Dependencies deps_;
  const MembershipKeeper keeper_;  // until the first online change
  RosterPlanner planner_;          // from then on
  RosterView roster_;
  std::string applied_;  // the encoded state, as last read from the state machine
  Zxid applied_revision_;
  std::optional<std::vector<std::pair<ServerId, std::string>>> addresses_;  // as given to the transport
  std::map<ServerId, std::pair<uint64_t, Zxid>> told_;                      // connection number and revision
  absl::Duration leader_known_at_ = -absl::InfiniteDuration();
  absl::Duration next_step_;
};

}  // namespace synod::node
