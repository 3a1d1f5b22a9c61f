// Who belongs to a group, who is about to, and what they all know how to do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "broker/group/requests.h"
#include "broker/group/znodes.h"
#include "broker/model/error_code.h"

namespace synod::broker::group {

struct Member {
  MemberFacts facts;
  // Its requests that wait for the others; null: none.
  JoinReply join;
  SyncReply sync;
  // In no completed round yet: it may not know its id, and sends no heartbeats.
  bool is_new = false;
  // Monotonic times at which it is given up, unless something is heard before; infinite: never.
  absl::Duration expires = absl::InfiniteDuration();
  absl::Duration sync_by = absl::InfiniteDuration();  // it was told of a generation, and has not asked for its part yet
};

// Pure; kept by one Group. A member's address holds until it is removed or replaced.
class Members {
 public:
  size_t size() const { return by_id_.size(); }
  bool empty() const { return by_id_.empty(); }
  std::map<std::string, Member, std::less<>>& by_id() { return by_id_; }
  const std::map<std::string, Member, std::less<>>& by_id() const { return by_id_; }

  Member* Find(std::string_view member_id);
  // The static member that has the name now; null: none.
  Member* FindStatic(std::string_view instance_id);
  // The member that speaks, in `member`, or
  //   kFencedInstanceId  its instance id belongs to another member id now: a second process with the same configuration
  //   kUnknownMemberId   there is none such, or never was
  ErrorCode Identify(const MemberIdentity& identity, Member** member);

  // Its ids must be new.
  Member* Add(Member member);
  void Remove(const std::string& member_id);
  // A static member's process came again: its place goes on under a new member id.
  Member* Rename(const std::string& member_id, const std::string& new_id);

  // ---- ids given out to those who will join with them (KIP-394) ----
  void Promise(const std::string& member_id, absl::Duration until) { promised_[member_id] = until; }
  bool IsPromised(std::string_view member_id) const { return promised_.find(member_id) != promised_.end(); }
  // False: there was no such promise.
  bool Forget(const std::string& member_id) { return promised_.erase(member_id) > 0; }
  void ForgetUntil(absl::Duration now);
  bool any_promised() const { return !promised_.empty(); }

  // ---- protocols ----
  // Whether somebody with these `protocols` could work with all others; `except` is the member that he is, or null.
  bool Suit(const std::vector<Protocol>& protocols, const Member* except) const;
  // Of those that all know, the one that most like best; the first by name if several are liked as much.
  std::string Choose() const;

  absl::Duration LongestRebalanceTimeout() const;
  // When the first of them all is given up.
  absl::Duration FirstExpiry() const;

  void CheckInvariants() const;

 private:
  std::map<std::string, Member, std::less<>> by_id_;
  std::map<std::string, std::string, std::less<>> static_ids_;  // instance id to member id
  std::map<std::string, absl::Duration, std::less<>> promised_;
};

// What a member said of itself for `protocol`; empty if it does not know it.
std::string MetadataFor(const MemberFacts& member, std::string_view protocol);

}  // namespace synod::broker::group
