#include "broker/group/consumer/heartbeat.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/group/consumer/regexes.h"

namespace synod::broker::group {
namespace {

// For a member that waits for partitions.
constexpr absl::Duration kWaitingInterval = absl::Milliseconds(500);
constexpr size_t kIdBytesMax = 1024;

const char* InvalidField(const ConsumerHeartbeat& request) {
  const auto invalid = [](const std::string& id) { return id.empty() || id.size() > kIdBytesMax; };
  if (invalid(request.member.member_id)) return "the member id must have 1 to 1024 bytes";
  if (request.member.instance_id && invalid(*request.member.instance_id))
    return "group.instance.id must have 1 to 1024 bytes";
  if (request.rack && invalid(*request.rack)) return "client.rack must have 1 to 1024 bytes";
  if (request.epoch < kAwayEpoch) return "the member epoch must be at least -2";
  if (request.epoch == kAwayEpoch && !request.member.instance_id) return "member epoch -2 needs an instance id";
  if (request.epoch != kJoinEpoch) return nullptr;
  if (!request.rebalance_timeout) return "a joining member must send its rebalance timeout";
  if (!request.owned || !request.owned->empty()) return "a joining member must send an empty list of partitions";
  return request.topics || request.regex ? nullptr : "a joining member must send topic names or a regex";
}

// A join starts afresh: the instance's last process may have had other settings.
MemberProfile ProfileAfter(const ConsumerHeartbeat& request, const MemberProfile* before) {
  MemberProfile profile = request.epoch == kJoinEpoch ? MemberProfile{{request.member}} : *before;
  profile.facts.client_id = request.client_id;
  profile.facts.client_host = request.client_host;
  profile.principal = request.principal;
  if (request.rack) profile.rack = *request.rack;
  if (request.rebalance_timeout) profile.facts.rebalance_timeout = *request.rebalance_timeout;
  if (request.topics) profile.subscription.topics = *request.topics;
  if (request.regex) profile.subscription.regex = *request.regex;
  if (request.assignor) profile.subscription.assignor = *request.assignor;
  return profile;
}

// An older epoch means that a reply was lost, unless the member claims partitions that it does not hold (G6).
bool AcceptsEpoch(const ConsumerMember& member, const ConsumerHeartbeat& request) {
  if (member.away || request.epoch > member.epoch || request.epoch < member.previous_epoch) return false;
  return request.epoch == member.epoch ||
         (request.owned && std::ranges::all_of(*request.owned, [&member](const PartitionId& partition) {
            return member.HasHeldSince(partition, member.epoch);
          }));
}

HeartbeatAnswer Advance(ConsumerGroup* group, ConsumerMember* member, const ConsumerHeartbeat& request,
                        absl::Duration now) {
  // Clients send all fields after an error, when they may have missed an assignment.
  const bool resend = request.epoch != member->epoch ||
                      (request.rebalance_timeout && (request.topics || request.regex) && request.owned);
  const Grants before = member->assigned;
  group->Reconcile(member, request.epoch, request.owned ? &*request.owned : nullptr, now);
  if (!group->Finish(member, now)) {
    return {ErrorCode::kGroupMaxSizeReached,
            absl::StrCat("the member's subscription and assignment exceed ", kMaxMemberBytes,
                         " bytes; divide the topics among several groups")};
  }
  HeartbeatAnswer answer{
      .member_id = member->id(), .epoch = member->epoch, .interval = group->settings().heartbeat_interval};
  if (resend || member->assigned != before) answer.assignment = PartitionsOf(member->assigned);
  if (group->epoch() > group->target_epoch() || !group->HasReachedTarget(*member))
    answer.interval = std::min(answer.interval, kWaitingInterval);
  return answer;
}

HeartbeatAnswer JoinByHeartbeat(ConsumerGroup* group, const ConsumerHeartbeat& request, absl::Duration now) {
  ConsumerMember* member = group->roster().Find(request.member.member_id);
  ConsumerMember* const instance = group->roster().FindStatic(request.member.instance_id);
  if (instance != nullptr && instance != member) {
    if (member != nullptr || !(instance->away || instance->classic())) {
      return {ErrorCode::kUnreleasedInstanceId,
              absl::StrCat("group.instance.id ", *request.member.instance_id,
                           " belongs to another member; close that one, or wait for its session to expire")};
    }
    member = instance;
  }
  if (member != nullptr) {
    group->Update(member, ProfileAfter(request, nullptr));
  } else if (member = group->Admit(ProfileAfter(request, nullptr)); member == nullptr) {
    return {ErrorCode::kGroupMaxSizeReached,
            absl::StrCat("the group has ", group->roster().size(), " members; raise group.consumer.max.size")};
  }
  return Advance(group, member, request, now);
}

}  // namespace

std::optional<HeartbeatAnswer> CheckHeartbeat(const BrokerOptions& options, const Roster& roster,
                                              const ConsumerHeartbeat& request) {
  if (const char* const problem = InvalidField(request)) return {{ErrorCode::kInvalidRequest, problem}};
  const std::vector<std::string>& assignors = options.consumer_groups.assignors;
  if (request.assignor && std::ranges::count(assignors, *request.assignor) == 0) {
    return {{ErrorCode::kUnsupportedAssignor,
             absl::StrCat("assignor ", request.assignor->substr(0, kIdBytesMax),
                          " is not supported; set group.remote.assignor to ", absl::StrJoin(assignors, " or "))}};
  }
  if (std::string problem = RegexProblem(request.regex.value_or(""), roster); request.epoch >= 0 && !problem.empty())
    return {{ErrorCode::kInvalidRegularExpression, std::move(problem)}};
  return std::nullopt;
}

HeartbeatAnswer ApplyHeartbeat(ConsumerGroup* group, const ConsumerHeartbeat& request, absl::Duration now) {
  if (request.epoch == kJoinEpoch) return JoinByHeartbeat(group, request, now);
  const std::string& id = request.member.member_id;
  ConsumerMember* member = nullptr;
  const ErrorCode error = group->roster().Identify(request.member, &member);
  if (error == ErrorCode::kFencedInstanceId)
    return {error, absl::StrCat("another member has taken group.instance.id ", *request.member.instance_id)};
  if (error != ErrorCode::kNone || member->classic())
    return {ErrorCode::kUnknownMemberId, absl::StrCat("member ", id, " is not in the group; it must rejoin")};
  if (request.epoch == kLeaveEpoch) {
    group->Remove(member, "left the group");
    return {.member_id = id, .epoch = kLeaveEpoch};
  }
  if (request.epoch == kAwayEpoch) {
    member->away = member->changed = true;
    group->roster().Release(member, {});
    group->Finish(member, now);
    return {.member_id = id, .epoch = kAwayEpoch};
  }
  member->Recall(request.epoch);
  if (!AcceptsEpoch(*member, request)) {
    return {ErrorCode::kFencedMemberEpoch, absl::StrCat("member ", id, " sent epoch ", request.epoch, " instead of ",
                                                        member->epoch, "; it must give up its partitions and rejoin")};
  }
  group->Update(member, ProfileAfter(request, member));
  return Advance(group, member, request, now);
}

}  // namespace synod::broker::group
