// One consumer group: who is in it, and the rounds in which its members agree on who does what. Kafka's classic
// protocol (KIP-62, 345, 394, 814; specs: Kafka protocol, section 16):
//
//     Empty --join--> PreparingRebalance --all joined--> CompletingRebalance --leader's assignment is stored--> Stable
//                        ^       |                               |                                              |
//                        |       +--nobody left--> Empty         |                                              |
//                        +--------- somebody came, went, or joined with other metadata -------------------------+
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/group/join_round.h"
#include "broker/group/members.h"
#include "broker/group/requests.h"
#include "broker/group/znodes.h"
#include "broker/model/error_code.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "coordinator/base/random.h"

namespace synod::broker::group {

enum class GroupState : uint8_t { kEmpty, kPreparingRebalance, kCompletingRebalance, kStable, kDead };
// As Kafka's tools print them: "PreparingRebalance".
std::string_view GroupStateName(GroupState state);

// What is wrong with the request in any group: kInvalidSessionTimeout or kInconsistentGroupProtocol.
ErrorCode CheckJoin(const BrokerOptions& options, const JoinRequest& request);
std::string NewMemberId(const JoinRequest& request, Random* random);

// Pure: the same calls give the same answers. Times are monotonic and never go back. Replies come inside any of the
// calls and must not call the group. After each call but Heartbeat and MayCommit its owner asks for unsaved(), writes
// it if there is one, and looks at next_tick().
class Group {
 public:
  // A group that nobody heard of. Both must outlive it.
  Group(const BrokerOptions* options, Random* random) : options_(options), random_(random) {}
  // Goes on where another coordinator left off: everybody has a full session timeout to be heard. Without a
  // leader, a rebalance starts.
  Group(const BrokerOptions* options, Random* random, Generation stored, absl::Duration now);

  // Answered at once, or when the round is complete. Errors: kInvalidSessionTimeout; kInconsistentGroupProtocol
  // (nothing that all members know); kMemberIdRequired (with an id: join again with it); kUnknownMemberId;
  // kFencedInstanceId; kGroupMaxSizeReached; kCoordinatorNotAvailable (Dead).
  void Join(JoinRequest request, absl::Duration now, JoinReply reply);
  // Answered when the leader's assignment is stored. Errors: kUnknownMemberId; kFencedInstanceId; kIllegalGeneration;
  // kInconsistentGroupProtocol; kRebalanceInProgress (join again); kCoordinatorNotAvailable (Dead, or the assignment
  // could not be stored); kGroupMaxSizeReached (it is too large to store).
  void Sync(SyncRequest request, absl::Duration now, SyncReply reply);
  // kNone; kRebalanceInProgress (join again); kUnknownMemberId; kFencedInstanceId; kIllegalGeneration;
  // kCoordinatorNotAvailable (Dead).
  ErrorCode Heartbeat(const MemberIdentity& member, int32_t generation, absl::Duration now);
  // An empty member id with an instance id removes the static member of that name. kNone; kUnknownMemberId;
  // kFencedInstanceId; kCoordinatorNotAvailable (Dead).
  ErrorCode Leave(const MemberIdentity& member, absl::Duration now);
  // Whether the sender may commit offsets; hears the member. kNone; kUnknownMemberId; kFencedInstanceId;
  // kIllegalGeneration; kRebalanceInProgress; kCoordinatorNotAvailable (Dead).
  ErrorCode MayCommit(const MemberIdentity& member, int32_t generation, absl::Duration now);

  // The same within a transaction: also during a rebalance, and from a producer that names no member.
  ErrorCode MayCommitInTransaction(const MemberIdentity& member, int32_t generation, absl::Duration now);
  // Shortens the member's present session timeout. An unknown id is ignored.
  void ExpireBy(std::string_view member_id, absl::Duration deadline);
  // Gives up who was not heard, ends a round that took too long.
  void Tick(absl::Duration now);
  // When Tick has something to do, if not earlier. Counts the members: not for every heartbeat.
  absl::Duration next_tick() const;

  // What is to be stored now, once; nullopt: nothing new. Saved answers the takes in their order.
  std::optional<Generation> TakeUnsaved();
  void MarkUnsaved() {
    if (!unsaved_) Save({});
  }
  // Something waits for TakeUnsaved or Saved.
  bool saving() const { return !saving_.empty(); }
  Generation Snapshot() const;
  // kNone: durable. Otherwise it is not, and those who wait for it are told `error`.
  void Saved(ErrorCode error, absl::Duration now);

  // Rebalances and departures of members since the last call, for the log. The owner fills in the subject.
  std::vector<LogEvent> TakeEvents() { return std::exchange(events_, {}); }

  // The group is deleted, or this coordinator is not in charge any more: all who wait are told `error`, and so is
  // everybody after.
  void End(ErrorCode error);

  // The next generation is at least this one (K13).
  void SetGenerationFloor(int32_t floor) { generation_floor_ = floor; }

  GroupState state() const { return state_; }
  int32_t generation() const { return generation_; }
  const std::string& protocol_type() const { return protocol_type_; }
  const std::string& protocol() const { return protocol_; }
  const std::string& leader() const { return leader_; }
  const Members& members() const { return members_; }
  // Nobody is in it, was ever in it, or is about to be.
  bool IsFresh() const { return state_ == GroupState::kEmpty && generation_ == 0 && !members_.any_promised(); }
  // Topics that its consumers read. nullopt: that cannot be told (they are not consumers, or no round was completed);
  // empty: none, nobody is there.
  std::optional<std::set<std::string>> SubscribedTopics() const;

  void CheckInvariants() const;

 private:
  // Something that was taken to be stored, and who waits for it.
  struct Saving {
    bool assignment = false;  // of `generation`: its members wait in their `sync`
    int32_t generation = 0;
    JoinReply join;  // of a static member that came back
    JoinAnswer answer;
  };

  // ---- joining (group_join.cc) ----
  ErrorCode Acceptable(const JoinRequest& request);
  void JoinAsNew(JoinRequest request, absl::Duration now, JoinReply reply);
  void JoinAgain(Member* member, JoinRequest request, absl::Duration now, JoinReply reply);
  void Admit(std::string member_id, JoinRequest request, absl::Duration now, JoinReply reply);
  void ReplaceStatic(Member* member, JoinRequest request, absl::Duration now, JoinReply reply);
  // `cause` and `member_id` are for the log.
  void Rebalance(const char* cause, const std::string& member_id, absl::Duration now);
  void LookAtRound(absl::Duration now);
  void CompleteRound(absl::Duration now);
  JoinAnswer AnswerFor(const Member& member) const;

  void TakeAssignment(const SyncRequest& request);
  void AnswerSyncs(ErrorCode error, absl::Duration now);
  void Drop(const std::string& member_id, const char* cause);
  static void Hear(Member* member, absl::Duration now);
  void Save(Saving saving);

  const BrokerOptions* const options_;
  Random* const random_;
  GroupState state_ = GroupState::kEmpty;
  ErrorCode ended_ = ErrorCode::kCoordinatorNotAvailable;  // in kDead: what everybody is told
  int32_t generation_ = 0;
  int32_t generation_floor_ = 0;
  std::string protocol_type_;
  std::string protocol_;
  std::string leader_;
  Members members_;
  std::optional<JoinRound> round_;  // in kPreparingRebalance
  bool assigned_ = false;           // the leader's assignment of this generation is here
  bool unsaved_ = false;
  std::deque<Saving> saving_;
  std::vector<LogEvent> events_;
};

}  // namespace synod::broker::group
