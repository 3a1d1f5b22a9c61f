// ConsumerGroupHeartbeat: the one request by which members of the consumer protocol join, stay and leave.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/group/consumer/consumer_group.h"

namespace synod::broker::group {

inline constexpr int32_t kJoinEpoch = 0;
inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kAwayEpoch = -2;  // a static member will return

struct ConsumerHeartbeat {
  MemberIdentity member;
  int32_t epoch = kJoinEpoch;
  std::string client_id;
  std::string client_host;
  std::string principal;
  // nullopt: unchanged.
  std::optional<std::string> rack;
  std::optional<absl::Duration> rebalance_timeout;
  std::optional<std::set<std::string>> topics;
  std::optional<std::string> regex;
  std::optional<std::string> assignor;
  std::optional<Partitions> owned;
};

struct HeartbeatAnswer {
  ErrorCode error = ErrorCode::kNone;
  std::string message;
  std::string member_id;
  int32_t epoch = 0;
  absl::Duration interval;
  std::optional<Partitions> assignment;  // nullopt: unchanged
};
using HeartbeatReply = absl::AnyInvocable<void(HeartbeatAnswer)>;

// The answer to a request that is not valid for a group with these members.
std::optional<HeartbeatAnswer> CheckHeartbeat(const BrokerOptions& options, const Roster& roster,
                                              const ConsumerHeartbeat& request);
// The request has passed that check.
HeartbeatAnswer ApplyHeartbeat(ConsumerGroup* group, const ConsumerHeartbeat& request, absl::Duration now);

}  // namespace synod::broker::group
