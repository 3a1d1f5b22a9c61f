// The members of a consumer group, and which partitions they hold.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "broker/group/consumer/records.h"
#include "broker/model/error_code.h"

namespace synod::broker::group {

struct ConsumerMember : MemberRecord {
  uint64_t number = 0;  // names its znode
  Partitions target;
  // An earlier coordinator may have raised its epoch this far without storing it.
  int32_t unstored_epoch = 0;
  bool changed = false;  // since it was stored
  // Monotonic times at which it is removed.
  absl::Duration expires = absl::InfiniteDuration();
  absl::Duration revoke_by = absl::InfiniteDuration();
  absl::Duration rejoin_by = absl::InfiniteDuration();  // a classic member owes a JoinGroup or SyncGroup

  // It has shown this epoch in a request.
  void Recall(int32_t shown) {
    if (shown > epoch && shown <= unstored_epoch) epoch = shown;
  }
  bool HasHeldSince(const PartitionId& partition, int32_t since) const;
};

// Pure. A partition has at most one holder (G1), and an instance id one member (G5). A member's address holds until it
// is removed.
class Roster {
 public:
  using ByNumber = std::map<uint64_t, ConsumerMember>;
  ByNumber& all() { return members_; }
  const ByNumber& all() const { return members_; }
  size_t size() const { return members_.size(); }
  bool only_classic() const { return classic_ == members_.size(); }

  ConsumerMember* Find(std::string_view member_id);
  ConsumerMember* FindStatic(const std::optional<std::string>& instance_id);
  // kNone, kUnknownMemberId or kFencedInstanceId.
  ErrorCode Identify(const MemberIdentity& identity, ConsumerMember** member);

  // Its target is what it is assigned. Null: another member has one of its ids or partitions.
  ConsumerMember* Add(uint64_t number, MemberRecord record);
  // No other member may have the profile's ids.
  void SetProfile(ConsumerMember* member, MemberProfile profile);
  void Remove(ConsumerMember* member);

  // Starts revoking what has left its target.
  static void Revoke(ConsumerMember* member);
  // Frees what it was revoking and no longer owns.
  void Release(ConsumerMember* member, const Partitions& owned);
  // Assigns the free partitions of its target.
  void Grant(ConsumerMember* member);
  bool CanGrant(const ConsumerMember& member) const;

  void CheckInvariants() const;

 private:
  void Index(ConsumerMember* member);
  void Unindex(const ConsumerMember& member);

  ByNumber members_;
  std::map<std::string, ConsumerMember*, std::less<>> by_id_;
  std::map<std::string, ConsumerMember*> by_instance_;
  Partitions held_;
  size_t classic_ = 0;
};

}  // namespace synod::broker::group
