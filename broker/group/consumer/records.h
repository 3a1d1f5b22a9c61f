// What the ensemble stores of a consumer group (KIP-848): docs/internals/formats/group_znodes.md.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/group/znodes.h"
#include "broker/model/ids.h"

namespace synod::broker::group {

struct PartitionId {
  TopicId topic;
  int32_t partition = 0;
  auto operator<=>(const PartitionId&) const = default;
};
using Partitions = std::set<PartitionId>;
// With the epoch since which the member has held each.
using Grants = std::map<PartitionId, int32_t>;
Partitions PartitionsOf(const Grants& grants);

struct Subscription {
  std::set<std::string> topics;
  std::string regex;     // empty: none
  std::string assignor;  // empty: no preference
  bool operator==(const Subscription&) const = default;
};

// What a member says about itself.
struct MemberProfile {
  MemberFacts facts;      // only a classic member has a session timeout and protocols; none has an assignment
  std::string principal;  // empty: a classic member that has not joined since its group was converted
  std::string rack;
  Subscription subscription;

  const std::string& id() const { return facts.identity.member_id; }
  bool classic() const { return !facts.protocols.empty(); }
  bool operator==(const MemberProfile&) const = default;
};

// /consumers/G/members/N
struct MemberRecord : MemberProfile {
  uint64_t set = 0;  // the record counts only while the group's state names this set
  int32_t epoch = 0;
  int32_t previous_epoch = 0;  // the lowest that it may still use, if replies were lost
  bool away = false;           // a static member between two processes
  Grants assigned;
  Grants revoking;
};
std::string EncodeMember(const MemberRecord& member);
absl::StatusOr<MemberRecord> DecodeMember(std::string_view data);
std::string MembersPath(std::string_view group);

// /consumers/G/state, version 3
struct ConsumerState {
  int32_t epoch = 0;
  uint64_t set = 0;
  int64_t empty_since_ms = 0;  // wall time; 0: it has members
  int64_t history = 0;         // ImageHistory::id when it was written
};
std::string EncodeConsumerState(const ConsumerState& state);
absl::StatusOr<ConsumerState> DecodeConsumerState(std::string_view data);

}  // namespace synod::broker::group
