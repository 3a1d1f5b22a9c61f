#include "broker/group/consumer/classic_members.h"

#include <algorithm>
#include <utility>

#include "broker/group/consumer/embedded.h"
#include "broker/group/group.h"
#include "broker/group/subscription.h"

namespace synod::broker::group {
namespace {

// The classic members need one for the time when the group is theirs again.
bool SharesProtocol(const Roster& roster, const JoinRequest& request, const ConsumerMember* self) {
  return std::ranges::any_of(request.protocols, [&](const Protocol& protocol) {
    return std::ranges::all_of(roster.all(), [&](const auto& entry) {
      const ConsumerMember& other = entry.second;
      return &other == self || !other.classic() ||
             std::ranges::count(other.facts.protocols, protocol.name, &Protocol::name) > 0;
    });
  });
}

// `member` becomes null for a new one.
ErrorCode FindJoining(Roster* roster, const MemberIdentity& identity, bool owns, ConsumerMember** member) {
  const ErrorCode error = roster->Identify(identity, member);
  if (identity.member_id.empty()) return ErrorCode::kNone;
  // An id from MEMBER_ID_REQUIRED is not remembered. A member that was removed must first give up its partitions.
  return error == ErrorCode::kUnknownMemberId && !identity.instance_id && !owns ? ErrorCode::kNone : error;
}

ErrorCode FindClassic(Roster* roster, const MemberIdentity& identity, int32_t generation, ConsumerMember** member) {
  if (const ErrorCode error = roster->Identify(identity, member); error != ErrorCode::kNone) return error;
  if (!(*member)->classic()) return ErrorCode::kUnknownMemberId;
  (*member)->Recall(generation);
  return generation == (*member)->epoch ? ErrorCode::kNone : ErrorCode::kIllegalGeneration;
}

}  // namespace

JoinAnswer ApplyJoin(ConsumerGroup* group, JoinRequest request, Random* random, absl::Duration now) {
  std::string& id = request.member.member_id;
  const auto refuse = [&id](ErrorCode error) { return JoinAnswer{.error = error, .member_id = id}; };
  if (const ErrorCode error = CheckJoin(group->options(), request); error != ErrorCode::kNone) return refuse(error);
  std::optional<EmbeddedSubscription> embedded = DecodeSubscription(group->image(), request.protocols[0].metadata);
  if (request.protocol_type != kConsumerProtocolType || !embedded) return refuse(ErrorCode::kInconsistentGroupProtocol);
  ConsumerMember* member = nullptr;
  const ErrorCode error = FindJoining(&group->roster(), request.member, !embedded->owned.empty(), &member);
  if (error != ErrorCode::kNone) return refuse(error);
  if (!SharesProtocol(group->roster(), request, member)) return refuse(ErrorCode::kInconsistentGroupProtocol);
  if (id.empty()) {
    do {
      id = NewMemberId(request, random);
    } while (group->roster().Find(id) != nullptr);
    if (request.takes_id_first && !request.member.instance_id) return refuse(ErrorCode::kMemberIdRequired);
  }
  MemberProfile profile{{request.member, request.client_id, request.client_host, request.session_timeout,
                         request.rebalance_timeout, std::move(request.protocols)},
                        request.principal,
                        embedded->rack,
                        {std::move(embedded->topics)}};
  if (member != nullptr) {
    group->Update(member, std::move(profile));
  } else if (member = group->Admit(std::move(profile)); member == nullptr) {
    return refuse(ErrorCode::kGroupMaxSizeReached);
  }
  // JoinGroup carries no epoch by which a new coordinator could recall an unstored one (G3).
  member->changed = true;
  group->Reconcile(member, member->epoch, &embedded->owned, now);
  member->rejoin_by = now + request.rebalance_timeout;
  if (!group->Finish(member, now)) return refuse(ErrorCode::kGroupMaxSizeReached);
  return {.generation = member->epoch,
          .protocol_type = request.protocol_type,
          .protocol = member->facts.protocols[0].name,
          .member_id = id};
}

SyncAnswer ApplySync(ConsumerGroup* group, const SyncRequest& request, absl::Duration now) {
  ConsumerMember* member = nullptr;
  const ErrorCode error = FindClassic(&group->roster(), request.member, request.generation, &member);
  if (error != ErrorCode::kNone) return {error};
  // Before a conversion, it may have been told another protocol than its first.
  SyncAnswer answer{.protocol_type = std::string(kConsumerProtocolType),
                    .protocol = request.protocol.value_or(member->facts.protocols[0].name),
                    .assignment = EncodeAssignment(group->image(), member->assigned)};
  if (request.protocol_type.value_or(answer.protocol_type) != answer.protocol_type ||
      std::ranges::count(member->facts.protocols, answer.protocol, &Protocol::name) == 0)
    return {ErrorCode::kInconsistentGroupProtocol};
  member->rejoin_by = absl::InfiniteDuration();
  group->Finish(member, now);
  return answer;
}

ErrorCode ApplyHeartbeat(ConsumerGroup* group, const MemberIdentity& identity, int32_t generation, absl::Duration now) {
  ConsumerMember* member = nullptr;
  const ErrorCode error = FindClassic(&group->roster(), identity, generation, &member);
  if (error != ErrorCode::kNone) return error;
  const bool rejoin =
      member->epoch < group->target_epoch() || !member->revoking.empty() || group->roster().CanGrant(*member);
  if (rejoin) member->rejoin_by = std::min(member->rejoin_by, now + member->facts.rebalance_timeout);
  group->Finish(member, now);
  return rejoin ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

ErrorCode ApplyLeave(ConsumerGroup* group, const MemberIdentity& identity) {
  ConsumerMember* member = nullptr;
  const ErrorCode error = group->roster().Identify(identity, &member);
  if (member == nullptr || (error != ErrorCode::kNone && !identity.member_id.empty())) return error;
  group->Remove(member, "left the group");
  return ErrorCode::kNone;
}

}  // namespace synod::broker::group
