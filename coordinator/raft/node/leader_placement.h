// Moves the leadership away from a slow disk, and to the server with the highest priority (L18).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/peer_table.h"

namespace synod::node {

// Loop only. It only ever asks for an ordinary transfer, so no decision here affects safety.
class LeaderPlacement {
 public:
  struct Options {
    uint32_t priority = 0;
    // A disk counts as slow when it has been so for this long. A server with a higher priority waits thrice as long.
    absl::Duration patience = absl::Seconds(10);
  };
  // The pointers must outlive it.
  LeaderPlacement(ServerId self, const Options& options, interfaces::Transport* transport, const PeerTable* peers)
      : self_(self), options_(options), transport_(transport), peers_(peers) {}

  void OnSynced(absl::Duration took, absl::Duration now);
  void OnPeerUp(ServerId peer);
  void OnPeerDown(ServerId peer) { others_.erase(peer); }
  void OnReport(ServerId peer, const interfaces::Fitness& fitness) { others_[peer].fitness = fitness; }
  // An operator has asked this leader of `term` for a transfer. No priority undoes it.
  void OnTransferRequested(Term term);
  // Reports changes to the peers, and starts a transfer if another server should lead. `able`: this one could take
  // over.
  void Tick(consensus::Core& core, bool able, absl::Duration now);

  // The median of its last syncs, if they stay far slower than those of a majority of the voters; else 0.
  uint32_t SlowSyncMs(absl::Duration now) const;

 private:
  struct Other {
    interfaces::Fitness fitness;
    std::optional<absl::Duration> fit_since;  // as this server has seen it while it leads
  };

  void Report(const interfaces::Fitness& fitness);
  uint32_t MedianSyncMs() const;
  // Compares the own syncs with the peers', and returns the number of voters that are not connected.
  uint32_t Survey(const consensus::Configuration& configuration, absl::Duration now);
  void WatchFollowers(const consensus::CoreStatus& status, uint32_t voters_missed, absl::Duration now);
  // The one with the highest priority of those that have been fit since `since`; 0: none.
  ServerId BestSuccessor(absl::Duration since) const;

  const ServerId self_;
  const Options options_;
  interfaces::Transport* const transport_;
  const PeerTable* const peers_;
  std::map<ServerId, Other> others_;
  interfaces::Fitness reported_;
  std::deque<absl::Duration> syncs_;            // how long the last ones took
  absl::Duration slow_sync_at_;                 // when the last one ended that was not quick
  std::optional<absl::Duration> slower_since_;  // than a majority
  absl::Duration next_check_;
  LogIndex checked_commit_;
  Term requested_term_;  // the latest in which this server leads because of an operator's transfer
};

}  // namespace synod::node
