// How members come into a group, and how a round of joining ends (specs: Kafka protocol, 16.3, 16.5).
#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "broker/group/group.h"
#include "broker/group/subscription.h"

namespace synod::broker::group {
namespace {

// A newcomer sends no heartbeats and its connection tells nothing while its JoinGroup waits: in a long round those that
// gave up and tried again would pile up. After this long it has to ask again.
constexpr absl::Duration kNewMemberPatience = absl::Minutes(5);
// Clients offer one or two ways to share the partitions. All members' are compared with each other.
constexpr size_t kProtocolsMax = 100;
// While only absent static members are left, rounds repeat. With a rebalance timeout of 0 they would spin the timer.
constexpr absl::Duration kRepeatedRoundMin = absl::Seconds(1);

void Park(Member* member, absl::Duration now, JoinReply reply) {
  member->join = std::move(reply);
  member->expires = member->is_new ? now + kNewMemberPatience : absl::InfiniteDuration();
}

void TakeFacts(JoinRequest request, MemberFacts* facts) {
  facts->client_id = std::move(request.client_id);
  facts->client_host = std::move(request.client_host);
  facts->session_timeout = request.session_timeout;
  facts->rebalance_timeout = request.rebalance_timeout;
  facts->protocols = std::move(request.protocols);
}

// Whether a consumer that restarted reads other topics than before: then the partitions it had are not what it wants.
bool ReadsOtherTopics(const std::string& before, const std::string& now) {
  const auto old_topics = SubscribedTopics(before);
  const auto new_topics = SubscribedTopics(now);
  if (!old_topics || !new_topics) return false;
  return std::set(old_topics->begin(), old_topics->end()) != std::set(new_topics->begin(), new_topics->end());
}

}  // namespace

void Group::Join(JoinRequest request, absl::Duration now, JoinReply reply) {
  const std::string member_id = request.member.member_id;
  ErrorCode error = Acceptable(request);
  if (error == ErrorCode::kNone) {
    if (member_id.empty()) return JoinAsNew(std::move(request), now, std::move(reply));
    if (!request.member.instance_id && members_.IsPromised(member_id)) {
      if (members_.size() < static_cast<size_t>(options_->group_max_size))
        return Admit(member_id, std::move(request), now, std::move(reply));
      members_.Forget(member_id);
      error = ErrorCode::kGroupMaxSizeReached;
      LookAtRound(now);
    } else {
      Member* member = nullptr;
      error = members_.Identify(request.member, &member);
      if (error == ErrorCode::kNone) return JoinAgain(member, std::move(request), now, std::move(reply));
    }
  }
  reply({.error = error, .member_id = member_id});
}

ErrorCode CheckJoin(const BrokerOptions& options, const JoinRequest& request) {
  if (request.session_timeout < options.group_session_timeout_min ||
      request.session_timeout > options.group_session_timeout_max)
    return ErrorCode::kInvalidSessionTimeout;
  if (request.protocol_type.empty() || request.protocols.empty() || request.protocols.size() > kProtocolsMax)
    return ErrorCode::kInconsistentGroupProtocol;
  return ErrorCode::kNone;
}

ErrorCode Group::Acceptable(const JoinRequest& request) {
  if (state_ == GroupState::kDead) return ended_;
  if (const ErrorCode error = CheckJoin(*options_, request); error != ErrorCode::kNone) return error;
  if (members_.empty()) return ErrorCode::kNone;
  const Member* const self = request.member.member_id.empty() && request.member.instance_id
                                 ? members_.FindStatic(*request.member.instance_id)
                                 : members_.Find(request.member.member_id);
  const bool suits = request.protocol_type == protocol_type_ && members_.Suit(request.protocols, self);
  return suits ? ErrorCode::kNone : ErrorCode::kInconsistentGroupProtocol;
}

void Group::JoinAsNew(JoinRequest request, absl::Duration now, JoinReply reply) {
  if (request.member.instance_id) {
    if (Member* const member = members_.FindStatic(*request.member.instance_id))
      return ReplaceStatic(member, std::move(request), now, std::move(reply));
  }
  if (members_.size() >= static_cast<size_t>(options_->group_max_size))
    return reply({.error = ErrorCode::kGroupMaxSizeReached});
  std::string id = NewMemberId(request, random_);
  if (request.takes_id_first && !request.member.instance_id) {
    members_.Promise(id, now + request.session_timeout);
    return reply({.error = ErrorCode::kMemberIdRequired, .member_id = std::move(id)});
  }
  Admit(std::move(id), std::move(request), now, std::move(reply));
}

void Group::Admit(std::string member_id, JoinRequest request, absl::Duration now, JoinReply reply) {
  members_.Forget(member_id);
  if (members_.empty()) protocol_type_ = request.protocol_type;
  Member member;
  member.is_new = true;
  member.facts.identity = {std::move(member_id), std::move(request.member.instance_id)};
  TakeFacts(std::move(request), &member.facts);
  Member* const added = members_.Add(std::move(member));
  Park(added, now, std::move(reply));
  if (round_) round_->MemberCame();
  Rebalance("a member joined", added->facts.identity.member_id, now);
}

void Group::JoinAgain(Member* member, JoinRequest request, absl::Duration now, JoinReply reply) {
  const bool is_leader = member->facts.identity.member_id == leader_;
  const bool same = member->facts.protocols == request.protocols;
  // It did not hear the answer to its last JoinGroup. A leader that joins a stable group wants a new round: partitions
  // were added, say.
  if (same && (state_ == GroupState::kCompletingRebalance || (state_ == GroupState::kStable && !is_leader))) {
    Hear(member, now);
    return reply(AnswerFor(*member));
  }
  TakeFacts(std::move(request), &member->facts);
  Park(member, now, std::move(reply));
  Rebalance(same ? "the group leader rejoined" : "a member changed its subscription or metadata",
            member->facts.identity.member_id, now);
}

void Group::ReplaceStatic(Member* member, JoinRequest request, absl::Duration now, JoinReply reply) {
  const std::string old_id = member->facts.identity.member_id;
  // Whoever still waits under the old id is another process with the same instance id.
  if (member->join) std::exchange(member->join, nullptr)({.error = ErrorCode::kFencedInstanceId, .member_id = old_id});
  if (member->sync) std::exchange(member->sync, nullptr)({.error = ErrorCode::kFencedInstanceId});
  const bool was_leader = leader_ == old_id;
  const bool can_skip = request.can_skip_assignment;
  member = members_.Rename(old_id, NewMemberId(request, random_));
  if (was_leader) leader_ = member->facts.identity.member_id;
  const std::string metadata = MetadataFor(member->facts, protocol_);
  TakeFacts(std::move(request), &member->facts);
  // The new process knows nothing of a round that the old one would have begun after revoking partitions.
  const bool owes_round = protocol_type_ == kConsumerProtocolType && MustRevoke(metadata, member->facts.assignment);
  const bool as_before = !owes_round && members_.Choose() == protocol_ &&
                         !ReadsOtherTopics(metadata, MetadataFor(member->facts, protocol_));
  if (state_ != GroupState::kStable || !as_before) {
    // Before the assignment is known a new round is needed: the leader knows the old id, and would give the new one
    // nothing.
    Park(member, now, std::move(reply));
    return Rebalance("a static member restarted", member->facts.identity.member_id, now);
  }
  Hear(member, now);
  JoinAnswer answer = AnswerFor(*member);
  if (was_leader && can_skip) {
    answer.skip_assignment = true;
  } else if (was_leader) {
    // An older client would take the word "leader" as an order to assign, and a stable group does not listen.
    answer.leader = old_id;
    answer.members.clear();
  }
  Save({.join = std::move(reply), .answer = std::move(answer)});
}

void Group::Rebalance(const char* cause, const std::string& member_id, absl::Duration now) {
  if (state_ != GroupState::kPreparingRebalance) {
    events_.push_back({.kind = absl::StrCat("rebalance started (", cause, ")"),
                       .detail = absl::StrCat("member ", member_id, ", generation ", generation_)});
    if (state_ == GroupState::kCompletingRebalance) AnswerSyncs(ErrorCode::kRebalanceInProgress, now);
    for (auto& [id, member] : members_.by_id()) member.sync_by = absl::InfiniteDuration();
    const absl::Duration timeout = members_.LongestRebalanceTimeout();
    round_ = state_ == GroupState::kEmpty ? JoinRound(now, timeout, options_->group_initial_rebalance_delay)
                                          : JoinRound(now, timeout);
    state_ = GroupState::kPreparingRebalance;
  }
  LookAtRound(now);
}

void Group::LookAtRound(absl::Duration now) {
  if (state_ != GroupState::kPreparingRebalance) return;
  const auto& members = members_.by_id();
  const bool all_joined =
      !members_.any_promised() &&
      std::all_of(members.begin(), members.end(), [](const auto& entry) { return entry.second.join != nullptr; });
  if ((all_joined && members.empty()) || round_->IsOver(now, all_joined)) CompleteRound(now);
}

void Group::CompleteRound(absl::Duration now) {
  std::vector<std::string> missing;
  std::string first_joined;
  for (const auto& [id, member] : members_.by_id()) {
    if (member.join) {
      if (first_joined.empty()) first_joined = id;
    } else if (!member.facts.identity.instance_id) {
      missing.push_back(id);  // a static member is away only when its session says so
    }
  }
  for (const std::string& id : missing) Drop(id, "no JoinGroup within the rebalance timeout");
  if (members_.empty()) {
    round_.reset();
    state_ = GroupState::kEmpty;
    events_.push_back({.kind = "rebalance completed", .detail = "the group is empty"});
    protocol_.clear();
    leader_.clear();
    if (generation_ == 0) return;  // it never was more than an attempt
    ++generation_;
    return Save({});
  }
  if (first_joined.empty()) {
    round_.emplace(now, std::max(members_.LongestRebalanceTimeout(), kRepeatedRoundMin));
    return;
  }
  if (const Member* const leader = members_.Find(leader_); leader == nullptr || !leader->join) leader_ = first_joined;
  round_.reset();
  state_ = GroupState::kCompletingRebalance;
  assigned_ = false;
  generation_ = std::max(generation_ + 1, generation_floor_);
  protocol_ = members_.Choose();
  const absl::Duration sync_by = now + members_.LongestRebalanceTimeout();
  for (auto& [id, member] : members_.by_id()) {
    if (!member.join) continue;
    JoinReply reply = std::exchange(member.join, nullptr);
    member.is_new = false;
    member.sync_by = sync_by;
    Hear(&member, now);
    reply(AnswerFor(member));
  }
}

JoinAnswer Group::AnswerFor(const Member& member) const {
  JoinAnswer answer{.generation = generation_,
                    .protocol_type = protocol_type_,
                    .protocol = protocol_,
                    .leader = leader_,
                    .member_id = member.facts.identity.member_id};
  if (answer.member_id != leader_) return answer;
  for (const auto& [id, other] : members_.by_id())
    answer.members.push_back({other.facts.identity, MetadataFor(other.facts, protocol_)});
  return answer;
}

std::string NewMemberId(const JoinRequest& request, Random* random) {
  const uint64_t high = (random->Next() & ~uint64_t{0xf000}) | 0x4000;        // a UUID of version 4,
  const uint64_t low = (random->Next() & ~(uint64_t{3} << 62)) | 1ull << 63;  // variant 1
  return absl::StrFormat("%s-%08x-%04x-%04x-%04x-%012x", request.member.instance_id.value_or(request.client_id),
                         high >> 32, high >> 16 & 0xffff, high & 0xffff, low >> 48, low & 0xffffffffffff);
}

}  // namespace synod::broker::group
