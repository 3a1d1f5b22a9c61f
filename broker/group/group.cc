#include "broker/group/group.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/subscription.h"
#include "coordinator/base/check.h"

namespace synod::broker::group {

std::string_view GroupStateName(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparingRebalance:
      return "PreparingRebalance";
    case GroupState::kCompletingRebalance:
      return "CompletingRebalance";
    case GroupState::kStable:
      return "Stable";
    case GroupState::kDead:
      break;
  }
  return "Dead";
}

Group::Group(const BrokerOptions* options, Random* random, Generation stored, absl::Duration now)
    : options_(options),
      random_(random),
      state_(stored.members.empty() ? GroupState::kEmpty : GroupState::kStable),
      generation_(stored.number),
      protocol_type_(std::move(stored.protocol_type)),
      protocol_(std::move(stored.protocol)),
      leader_(std::move(stored.leader)) {
  for (MemberFacts& facts : stored.members) {
    const absl::Duration expires = now + facts.session_timeout;
    members_.Add({.facts = std::move(facts), .expires = expires});
  }
  if (!members_.empty() && members_.Find(leader_) == nullptr)
    Rebalance("the group became classic", members_.by_id().begin()->first, now);
}

void Group::Sync(SyncRequest request, absl::Duration now, SyncReply reply) {
  Member* member = nullptr;
  ErrorCode error = state_ == GroupState::kDead ? ended_ : members_.Identify(request.member, &member);
  if (error == ErrorCode::kNone) {
    if (request.generation != generation_) {
      error = ErrorCode::kIllegalGeneration;
    } else if (state_ == GroupState::kPreparingRebalance) {
      error = ErrorCode::kRebalanceInProgress;  // first: before a conversion, each member had its own protocol
    } else if (request.protocol_type.value_or(protocol_type_) != protocol_type_ ||
               request.protocol.value_or(protocol_) != protocol_) {
      error = ErrorCode::kInconsistentGroupProtocol;
    }
  }
  if (error != ErrorCode::kNone) return reply({.error = error});
  member->sync_by = absl::InfiniteDuration();
  if (state_ == GroupState::kStable) {
    Hear(member, now);
    return reply({ErrorCode::kNone, protocol_type_, protocol_, member->facts.assignment});
  }
  member->sync = std::move(reply);
  member->expires = absl::InfiniteDuration();  // it waits for the leader, whose own time to sync is limited
  if (request.member.member_id == leader_ && !assigned_) TakeAssignment(request);
}

void Group::TakeAssignment(const SyncRequest& request) {
  for (auto& [id, member] : members_.by_id()) member.facts.assignment.clear();
  for (const SyncRequest::Assignment& part : request.assignments) {
    if (Member* const member = members_.Find(part.member_id)) member->facts.assignment = part.assignment;
  }
  assigned_ = true;
  Save({.assignment = true, .generation = generation_});
}

void Group::AnswerSyncs(ErrorCode error, absl::Duration now) {
  for (auto& [id, member] : members_.by_id()) {
    if (!member.sync) continue;
    SyncReply reply = std::exchange(member.sync, nullptr);
    Hear(&member, now);
    if (error == ErrorCode::kNone) {
      reply({error, protocol_type_, protocol_, member.facts.assignment});
    } else {
      reply({.error = error});
    }
  }
}

ErrorCode Group::Heartbeat(const MemberIdentity& identity, int32_t generation, absl::Duration now) {
  if (state_ == GroupState::kDead) return ended_;
  Member* member = nullptr;
  if (const ErrorCode error = members_.Identify(identity, &member); error != ErrorCode::kNone) return error;
  if (generation != generation_) return ErrorCode::kIllegalGeneration;
  Hear(member, now);
  return state_ == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

ErrorCode Group::Leave(const MemberIdentity& identity, absl::Duration now) {
  if (state_ == GroupState::kDead) return ended_;
  if (!identity.instance_id && members_.Forget(identity.member_id)) {
    LookAtRound(now);  // it may have waited for this one only
    return ErrorCode::kNone;
  }
  Member* member = nullptr;
  if (identity.member_id.empty() && identity.instance_id) {
    member = members_.FindStatic(*identity.instance_id);
    if (member == nullptr) return ErrorCode::kUnknownMemberId;
  } else if (const ErrorCode error = members_.Identify(identity, &member); error != ErrorCode::kNone) {
    return error;
  }
  const std::string id = member->facts.identity.member_id;
  Drop(id, "left the group");
  Rebalance("a member left", id, now);
  return ErrorCode::kNone;
}

ErrorCode Group::MayCommit(const MemberIdentity& identity, int32_t generation, absl::Duration now) {
  if (state_ == GroupState::kDead) return ended_;
  // Somebody who assigns partitions himself, or a tool: only while nobody is here whom it would surprise.
  if (generation < 0 && state_ == GroupState::kEmpty) return ErrorCode::kNone;
  if (generation < 0 && identity.member_id.empty() && !identity.instance_id) return ErrorCode::kUnknownMemberId;
  if (IsFresh()) return ErrorCode::kIllegalGeneration;
  Member* member = nullptr;
  if (const ErrorCode error = members_.Identify(identity, &member); error != ErrorCode::kNone) return error;
  if (generation != generation_) return ErrorCode::kIllegalGeneration;
  // It has heard of the new generation and not of its part in it: whatever it commits was somebody else's already.
  if (state_ == GroupState::kCompletingRebalance) return ErrorCode::kRebalanceInProgress;
  Hear(member, now);
  return ErrorCode::kNone;
}

ErrorCode Group::MayCommitInTransaction(const MemberIdentity& identity, int32_t generation, absl::Duration now) {
  if (state_ == GroupState::kDead) return ended_;
  if (generation < 0 && identity.member_id.empty() && !identity.instance_id) return ErrorCode::kNone;
  const ErrorCode error = MayCommit(identity, generation, now);
  return error == ErrorCode::kRebalanceInProgress ? ErrorCode::kNone : error;
}

void Group::ExpireBy(std::string_view member_id, absl::Duration deadline) {
  if (Member* const member = members_.Find(member_id)) member->expires = std::min(member->expires, deadline);
}

void Group::Tick(absl::Duration now) {
  if (state_ == GroupState::kDead) return;
  members_.ForgetUntil(now);
  std::vector<std::string> silent;
  for (const auto& [id, member] : members_.by_id()) {
    if (std::min(member.expires, member.sync_by) <= now) silent.push_back(id);
  }
  for (const std::string& id : silent) {
    const Member& member = *members_.Find(id);
    Drop(id, member.sync_by <= now ? "no SyncGroup within the rebalance timeout"
             : member.join         ? "its first JoinGroup timed out"
                                   : "session timed out");
  }
  if (!silent.empty()) Rebalance("a member timed out", silent.front(), now);
  LookAtRound(now);
}

absl::Duration Group::next_tick() const {
  return std::min(members_.FirstExpiry(), round_ ? round_->next_look() : absl::InfiniteDuration());
}

void Group::Hear(Member* member, absl::Duration now) {
  if (!member->join && !member->sync) member->expires = now + member->facts.session_timeout;
}

// The member's requests are answered; who is left has to be told (Rebalance).
void Group::Drop(const std::string& member_id, const char* cause) {
  const std::string id = member_id;  // it may be the member's own
  Member* const member = members_.Find(id);
  events_.push_back({.kind = absl::StrCat("member removed (", cause, ")"),
                     .detail = absl::StrCat("member ", id, " at ", member->facts.client_host, ", session timeout ",
                                            absl::ToInt64Milliseconds(member->facts.session_timeout), " ms")});
  // Without an id: if it is alive after all, it joins as a new one.
  if (member->join) member->join({.error = ErrorCode::kUnknownMemberId});
  if (member->sync) member->sync({.error = ErrorCode::kUnknownMemberId});
  members_.Remove(id);
}

void Group::Save(Saving saving) {
  SYNOD_CHECK(!unsaved_) << "the previous state was not taken for saving";
  unsaved_ = true;
  saving_.push_back(std::move(saving));
}

std::optional<Generation> Group::TakeUnsaved() {
  if (!std::exchange(unsaved_, false)) return std::nullopt;
  return Snapshot();
}

Generation Group::Snapshot() const {
  Generation stored{.number = generation_, .protocol_type = protocol_type_, .protocol = protocol_, .leader = leader_};
  for (const auto& [id, member] : members_.by_id()) stored.members.push_back(member.facts);
  return stored;
}

void Group::Saved(ErrorCode error, absl::Duration now) {
  if (state_ == GroupState::kDead) return;
  SYNOD_CHECK(!saving_.empty());
  Saving saving = std::move(saving_.front());
  saving_.pop_front();
  if (saving.join) {
    // Its new id was told to nobody: it comes back with its instance id and gets another one.
    if (error != ErrorCode::kNone) saving.answer = {.error = error};
    saving.join(std::move(saving.answer));
  }
  // Somebody may have joined meanwhile: then this assignment is of the past, and its members know.
  if (!saving.assignment || state_ != GroupState::kCompletingRebalance || saving.generation != generation_) return;
  if (error == ErrorCode::kNone) {
    state_ = GroupState::kStable;
    events_.push_back({.kind = "rebalance completed",
                       .detail = absl::StrCat("generation ", generation_, ", ", members_.size(), " members, protocol ",
                                              protocol_, ", leader ", leader_)});
    AnswerSyncs(error, now);
  } else {
    AnswerSyncs(error, now);
    Rebalance("the assignment could not be stored", leader_, now);
  }
}

void Group::End(ErrorCode error) {
  if (state_ == GroupState::kDead) return;
  state_ = GroupState::kDead;
  ended_ = error;
  unsaved_ = false;
  round_.reset();
  for (auto& [id, member] : members_.by_id()) {
    if (member.join) member.join({.error = error, .member_id = id});
    if (member.sync) member.sync({.error = error});
  }
  members_ = Members();
  for (Saving& saving : saving_) {
    if (saving.join) saving.join({.error = error});
  }
  saving_.clear();
}

std::optional<std::set<std::string>> Group::SubscribedTopics() const {
  std::set<std::string> topics;
  if (members_.empty()) return topics;
  if (protocol_type_ != kConsumerProtocolType) return std::nullopt;
  for (const auto& [id, member] : members_.by_id()) {
    auto subscribed = group::SubscribedTopics(MetadataFor(member.facts, protocol_));
    if (!subscribed) return std::nullopt;
    topics.insert(subscribed->begin(), subscribed->end());
  }
  return topics;
}

void Group::CheckInvariants() const {
  members_.CheckInvariants();
  const bool preparing = state_ == GroupState::kPreparingRebalance;
  const bool completing = state_ == GroupState::kCompletingRebalance;
  SYNOD_CHECK_EQ(round_.has_value(), preparing);
  if (completing || state_ == GroupState::kStable) {
    SYNOD_CHECK(members_.by_id().contains(leader_)) << leader_;
  } else {
    SYNOD_CHECK(preparing || members_.empty());
  }
  // Whoever waits has something to wait for, and everybody else has a deadline.
  if (completing && assigned_) {
    SYNOD_CHECK(std::ranges::any_of(
        saving_, [this](const Saving& saving) { return saving.assignment && saving.generation == generation_; }));
  }
  for (const auto& [id, member] : members_.by_id()) {
    SYNOD_CHECK(member.join ? preparing : !member.is_new) << id;
    SYNOD_CHECK(!member.sync || completing) << id;
    SYNOD_CHECK(member.join || member.sync || member.expires != absl::InfiniteDuration()) << id;
    SYNOD_CHECK(member.sync_by == absl::InfiniteDuration() || !(preparing || member.sync)) << id;
  }
}

}  // namespace synod::broker::group
