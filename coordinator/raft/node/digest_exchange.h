// Sends this server's state digest to its peers and acts on the comparison (D13). The same report carries the supported
// state machine version and whether the disk is low.
#pragma once

#include <cstdint>

#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/digest_guard.h"
#include "coordinator/raft/node/peer_table.h"

namespace synod::node {

// Loop only. Invariant: divergence is final. It is returned once, and no digest is checked afterwards.
class DigestExchange {
 public:
  // What the owner must act on.
  enum class Change : uint8_t { kNone, kWritesResumed, kDiverged };

  // Digests are compared at every index that is a multiple of `interval`.
  DigestExchange(const consensus::Identity& self, uint64_t interval, const interfaces::StateMachine* state_machine,
                 interfaces::Transport* transport, const PeerTable* peers);

  // No majority of the voters has the same digest.
  bool writes_stopped() const { return writes_stopped_; }
  // A majority has another digest than this server.
  bool diverged() const { return diverged_; }

  Change OnApplied(LogIndex index, const consensus::Configuration& configuration);
  Change OnSnapshotInstalled(LogIndex index, const consensus::Configuration& configuration);
  Change OnReport(const consensus::Identity& from, const interfaces::DigestReport& report,
                  const consensus::Configuration& configuration);
  // Sets what later reports say. Returns whether that is a change.
  bool SetDiskLow(bool low);
  void ReportTo(ServerId peer) const;
  void ReportToAll() const;

 private:
  // Records and reports the digest at the applied index, then checks it.
  Change Compare(const consensus::Configuration& configuration);
  Change Check(const consensus::Configuration& configuration);

  const consensus::Identity self_;
  const uint64_t interval_;
  const interfaces::StateMachine* const state_machine_;
  interfaces::Transport* const transport_;
  const PeerTable* const peers_;
  DigestGuard guard_;
  bool writes_stopped_ = false;
  bool diverged_ = false;
  bool disk_low_ = false;
};

}  // namespace synod::node
