// How much a command can add to the state, whichever of the commands ahead of it succeed (L11). Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/state/statemachine/command.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {

// What a znode costs besides its path and data.
inline constexpr int64_t kZnodeOverheadBytes = 100;

// Whether the command's growth is of a kind that the reserve serves; see Admission. A later value asks for more.
enum class ReserveClaim : uint8_t {
  kLongerData,  // it lengthens existing znodes a little
  kEphemerals,  // it also creates small ephemeral znodes, in a session that has few
  kRecovery,    // it also writes the znodes that brokers need to recover partitions
  // Those above are for brokers, so only gRPC sessions have them.
  kQuotas,      // it writes small znodes that define quotas
  kLocks,       // it creates small ephemeral znodes of any kind or their containers, in a session that has few
  kLockExtras,  // the same in a session that has some dozens
  kNone,
};

struct GrowthBound {
  int64_t bytes = 0;  // if it succeeds, it adds at most these; negative: it frees at least these
  ReserveClaim claim = ReserveClaim::kLongerData;

  // What it may change.
  std::vector<std::pair<std::string, int64_t>> written;  // path and length of the data
  std::vector<std::string> deleted;
  std::vector<std::string> deleted_subtrees;
  std::vector<std::string> sequential_parents;  // they get a child whose name is not known yet
  std::vector<SessionId> ephemeral_owners;      // one for each ephemeral znode that it may create
  std::optional<SessionId> ended_session;
  std::optional<SessionId> authenticated_session;
};

// The possible effects of commands that are not applied yet.
class PendingEffects {
 public:
  void Add(const GrowthBound& bound);
  // REQUIRES that it was added.
  void Remove(const GrowthBound& bound);

  int64_t bytes() const { return bytes_; }
  // The shortest data that the znode may get; nullopt if nothing writes it.
  std::optional<int64_t> ShortestWrite(const std::string& path) const;
  // `owner` is that of an ephemeral znode, or 0.
  bool MayDelete(std::string_view path, SessionId owner) const;
  // Whether a sequential znode may get this path.
  bool MayCreateSequential(std::string_view path) const;
  size_t EphemeralsOf(SessionId session) const { return ephemeral_owners_.count(session); }
  bool MayAuthenticate(SessionId session) const { return authenticated_sessions_.contains(session); }

 private:
  int64_t bytes_ = 0;
  std::multiset<std::pair<std::string, int64_t>> written_;
  std::multiset<std::string, std::less<>> deleted_;
  std::multiset<std::string, std::less<>> deleted_subtrees_;
  std::multiset<std::string, std::less<>> sequential_parents_;
  std::multiset<SessionId> ephemeral_owners_;
  std::multiset<SessionId> ended_sessions_;
  std::multiset<SessionId> authenticated_sessions_;
};

GrowthBound BoundGrowth(const State& state, const PendingEffects& pending, const Command& command);

}  // namespace synod::statemachine
