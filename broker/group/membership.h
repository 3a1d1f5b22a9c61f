// The members of a group that this broker coordinates: a classic Group or a ConsumerGroup, with its timer, its writes,
// and the conversion of one into the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/group/consumer/consumer_group.h"
#include "broker/group/consumer/heartbeat.h"
#include "broker/group/consumer/journal.h"
#include "broker/group/group.h"
#include "broker/group/stored_group.h"
#include "broker/group/world.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::group {

struct SharedAssignment;

// By member id: what is left of its session timeout.
using RemainingTimeouts = std::map<std::string, absl::Duration>;

// Loop thread only. Replies come in a later turn of the loop.
class Membership {
 public:
  struct Owner {
    GroupWriter write;
    std::function<void()> on_stored;
    // The members in memory are ahead of the stored ones. The owner ends the group and reads it again.
    std::function<void()> on_write_failed;
  };
  // Takes all of `stored` but the offsets.
  Membership(const GroupWorld* world, std::string name, Owner owner, StoredGroup* stored);
  // Starts the timer and the writes that loading calls for.
  void Begin() { Settle(); }
  // Of the members that have sent nothing since the group was loaded. Loading restarts their session timeouts, so
  // repeated reloads would keep a dead member forever (B7).
  RemainingTimeouts SilentMembers() const;
  // Before Begin, with the SilentMembers of the previous load, unless another broker may have had the group since.
  void ResumeTimeouts(const RemainingTimeouts& remaining);

  void Join(JoinRequest request, JoinReply reply);
  void Sync(SyncRequest request, SyncReply reply);
  ErrorCode Heartbeat(const MemberIdentity& member, int32_t generation);
  std::vector<ErrorCode> Leave(const std::vector<MemberIdentity>& members);
  void Heartbeat(ConsumerHeartbeat request, HeartbeatReply reply);

  // The commit's topics have their ids.
  ErrorCode MayCommit(const Commit& commit);
  ErrorCode MayFetch(const std::string& member_id, int32_t epoch);
  void OnImage(const cluster::ImageDelta& delta);
  // Whoever waits is told `error`, and so is everybody after.
  void End(ErrorCode error);

  // Exactly one of them is not null.
  const Group* classic() const { return classic_.get(); }
  const ConsumerGroup* consumer() const { return consumer_.get(); }
  bool ended() const { return classic_ && classic_->state() == GroupState::kDead; }
  bool empty() const { return classic_ ? classic_->state() == GroupState::kEmpty : consumer_->roster().size() == 0; }
  int64_t empty_since_ms() const { return empty_since_ms_; }
  // nullopt: it cannot be told.
  std::optional<std::set<std::string>> SubscribedTopics() const;
  // An estimate of the ensemble's memory for the members. Visits each of them.
  uint64_t StoredBytes() const;

  // `writing`: the owner has a write that is not answered yet.
  void CheckInvariants(bool writing) const;

 private:
  absl::Duration now() const { return world_->clock->Monotonic(); }
  void LoadConsumer(ConsumerState state, StoredGroup* stored);
  void StartConsumer(const ConsumerState& state);
  void StartClassic(Generation generation);
  absl::Status BecomeConsumer();
  void BecomeClassic();

  // After whatever may have changed the group: stores it, and sets the timer.
  void Settle();
  void SaveClassic(Generation generation);
  void SaveConsumer();
  void SaveConsumerState();
  void SaveMember(ConsumerGroup::Unsaved member);
  void DeleteRetired();
  void SetTimer();
  void AwaitSlice();
  // Sends the answer of a consumer group once it is durable. `confirm`: only if this broker still owns the group.
  template <typename Answer>
  void ReplyWhenStored(Answer answer, bool confirm, absl::AnyInvocable<void(Answer)> reply);

  const GroupWorld* const world_;
  const std::shared_ptr<SharedAssignment> shared_;
  const std::string name_;
  const Owner owner_;
  std::shared_ptr<Group> classic_;  // shared with its open saves
  std::unique_ptr<ConsumerGroup> consumer_;
  StateParts parts_;
  Journal journal_;
  uint64_t next_number_ = 1;       // for the znodes of members and for sets of them
  std::vector<uint64_t> retired_;  // znodes of members, to delete once the state has been replaced
  int32_t stored_epoch_ = 0;
  int64_t empty_since_ms_ = 0;
  ErrorCode ended_with_ = ErrorCode::kNone;
  absl::Duration timer_at_ = absl::InfiniteDuration();
  std::map<std::string, absl::Duration> silent_;  // when each of SilentMembers expires
  bool awaits_slice_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::group
