// Decides a leader's next step from the configuration toward the roster or its target (M1, M2, M3, D10). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <variant>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/node/roster_view.h"

namespace synod::node {

// Every step follows from replicated state and the peers' progress, so any leader continues a change. Only the timers
// are kept here, and they start over with each leader and each change.
class RosterPlanner {
 public:
  // Without progress for so long, a change is withdrawn or may be superseded.
  static constexpr absl::Duration kStallTimeout = absl::Seconds(30);
  // How long a new server may take to connect before the change goes on without it.
  static constexpr absl::Duration kConnectGrace = absl::Seconds(3);

  struct Peer {
    StorageId storage;
    uint64_t snapshot_chunks = 0;  // that it has acknowledged of the running transfer
  };
  struct Input {
    consensus::Identity self;
    const consensus::CoreStatus& status;
    const consensus::Configuration& configuration;
    const RosterView& roster;
    const std::map<ServerId, Peer>& connected;  // peers of this ensemble that can apply its log
    absl::Duration now;
  };
  struct TransferTo {
    ServerId server;
  };
  using Step = std::variant<std::monostate, consensus::MembershipChange, TransferTo, interfaces::ChangeResult>;

  // The caller carries the step out. A result is returned only once for each leader and change.
  Step Next(const Input& in);

 private:
  // How far a server that is catching up has come.
  struct Best {
    uint64_t lag = UINT64_MAX;
    uint64_t snapshot_chunks = 0;
  };

  void Observe(const Input& in);
  // The progress of the storage that is connected under this id; null if there is none.
  static const consensus::PeerProgress* ProgressOf(const Input& in, ServerId server);
  bool CaughtUp(const Input& in, ServerId server) const;
  bool Live(const Input& in, const consensus::Member& member) const;
  bool LeavesLiveMajority(const Input& in, const consensus::MembershipChange& change) const;
  bool TargetHasMajority(const Input& in) const;
  bool AwaitsServer(const Input& in) const;
  bool Stalled(const Input& in) const { return in.now - progress_at_ >= kStallTimeout; }

  std::optional<consensus::MembershipChange> NextChange(const Input& in) const;
  std::optional<consensus::MembershipChange> Admit(const Input& in) const;
  std::optional<consensus::MembershipChange> Promote(const Input& in) const;
  std::optional<consensus::MembershipChange> Demote(const Input& in) const;
  std::optional<consensus::MembershipChange> Tidy(const Input& in) const;
  std::optional<TransferTo> Successor(const Input& in);
  std::optional<interfaces::ChangeResult> Result(const Input& in) const;

  std::tuple<Term, Zxid, Zxid> subject_;  // term, version and change to which the rest refers
  absl::Duration since_;
  LogIndex commit_since_;  // includes the command that made the subject
  absl::Duration progress_at_;
  std::map<ServerId, Best> best_;
  std::optional<interfaces::ChangeResult> reported_;
  // A server has caught up if it has `needed_`, the commit index of a moment ago.
  LogIndex needed_, needed_next_;
  absl::Duration needed_at_;
  absl::Duration next_transfer_;
  uint64_t transfers_ = 0;
};

}  // namespace synod::node
