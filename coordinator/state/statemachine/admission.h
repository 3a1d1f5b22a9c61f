// Decides which writes the leader still logs while memory or disk space is short (L11).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/state/statemachine/growth_bound.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {

// Used by the leader, on the loop. It is not replicated: a refusal is logged in place of the command.
//
// At the memory limit it admits every command that cannot add data. A full disk admits only those that free some,
// because the others could go on for ever and fill the log. A command is judged before the earlier ones are applied, so
// their possible effects are kept until then. Otherwise pipelined writes could each spend the same freed bytes.
//
// Brokers must also lengthen a number, add a replica to an in-sync set, register, elect a controller and report
// their logs after a crash. So at the memory limit, gRPC sessions may do so until the tree has used up a reserve.
// Parts of it also serve the locks and elections of any client, and quotas.
//
// Invariant: `pending_` is the sum of `admitted_`.
class Admission {
 public:
  static constexpr int64_t kReserveBytesMin = 3 << 19;
  static constexpr int64_t kReserveShare = 42;  // of the tree, if that is more

  // `shortage` is kMemory or kDisk. An admitted command is remembered until Forget.
  bool Admit(const State& state, std::string_view command, interfaces::Shortage shortage);
  // The command has been applied, or will not be logged.
  void Forget(std::string_view command);
  // The next shortage has a new reserve.
  void EndShortage() {
    size_at_limit_.reset();
    lock_holders_.clear();
  }

 private:
  // The sessions of one address that have taken locks from the reserve.
  struct LockHolder {
    std::set<SessionId> sessions;
    int64_t largest_lock_bytes = 0;
    int64_t container_bytes = 0;  // of all that they have created in this shortage
  };

  int64_t ReserveBytes() const;
  // What remains of the reserve for the command's claim if it succeeds. It does not fit if that is negative.
  int64_t RoomAfter(const State& state, const GrowthBound& bound) const;
  // Notes the lock, unless the session's address holds so much that `room` must stay free for others.
  bool TakeLock(const State& state, SessionId session, const GrowthBound& bound, int64_t room);

  std::multimap<std::string, GrowthBound, std::less<>> admitted_;  // by the command's bytes
  PendingEffects pending_;
  std::optional<int64_t> size_at_limit_;            // of the tree
  std::map<std::string, LockHolder> lock_holders_;  // by address
};

}  // namespace synod::statemachine
