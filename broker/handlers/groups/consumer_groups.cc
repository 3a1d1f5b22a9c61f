#include "broker/handlers/groups/consumer_groups.h"

#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/consumer/embedded.h"
#include "broker/group/consumer/targets.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/groups/group_admin.h"

namespace synod::broker::handlers {
namespace {

using ConsumerGroupDescription = protocol::ConsumerGroupDescribeResponse::Groups;

std::optional<std::string> NullIfEmpty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

// The size of its lists. A member's znode could not hold more than kMaxMemberBytes / 2 entries.
size_t EntriesOf(const protocol::ConsumerGroupHeartbeatRequest& request) {
  size_t entries = request.subscribed_topic_names ? request.subscribed_topic_names->size() : 0;
  if (!request.topic_partitions) return entries;
  for (const auto& topic : *request.topic_partitions) entries += topic.partitions.size();
  return entries;
}

group::ConsumerHeartbeat ToHeartbeat(const RequestInfo& info, const protocol::ConsumerGroupHeartbeatRequest& request) {
  group::ConsumerHeartbeat heartbeat{.member = {request.member_id, request.instance_id},
                                     .epoch = request.member_epoch,
                                     .client_id = info.client_id,
                                     .client_host = info.client_host,
                                     .principal = info.principal,
                                     .rack = request.rack_id,
                                     .regex = request.subscribed_topic_regex,
                                     .assignor = request.server_assignor};
  if (request.rebalance_timeout_ms >= 0) heartbeat.rebalance_timeout = absl::Milliseconds(request.rebalance_timeout_ms);
  if (const auto& names = request.subscribed_topic_names) heartbeat.topics.emplace(names->begin(), names->end());
  if (request.topic_partitions) {
    heartbeat.owned.emplace();
    for (const auto& topic : *request.topic_partitions) {
      for (const int32_t partition : topic.partitions) heartbeat.owned->insert({topic.topic_id, partition});
    }
  }
  return heartbeat;
}

constexpr auto kToResponse = HeartbeatResponse<protocol::ConsumerGroupHeartbeatResponse>;

void DescribeConsumers(const group::ConsumerGroup& consumers, ConsumerGroupDescription* out) {
  const auto describe = [&consumers](const group::Partitions& partitions, auto* assignment) {
    for (group::PartitionsOfTopic& topic : group::ByTopic(consumers.image(), partitions))
      assignment->topic_partitions.push_back({topic.id, std::move(topic.name), std::move(topic.partitions)});
  };
  out->group_state = consumers.state_name();
  out->group_epoch = consumers.epoch();
  out->assignment_epoch = consumers.target_epoch();
  out->assignor_name = group::ChooseAssignor(consumers.options(), consumers.roster());
  for (const auto& [number, member] : consumers.roster().all()) {
    auto& line = out->members.emplace_back();
    line.member_id = member.id();
    line.instance_id = member.facts.identity.instance_id;
    line.rack_id = NullIfEmpty(member.rack);
    line.member_epoch = member.away ? group::kAwayEpoch : member.epoch;
    line.client_id = member.facts.client_id;
    line.client_host = "/" + member.facts.client_host;
    line.subscribed_topic_names.assign(member.subscription.topics.begin(), member.subscription.topics.end());
    line.subscribed_topic_regex = member.subscription.regex;
    describe(group::PartitionsOf(member.assigned), &line.assignment);
    describe(member.target, &line.target_assignment);
    line.member_type = member.classic() ? 0 : 1;
  }
}

void DescribeConsumerGroup(const group::LiveGroup* live, const RequestInfo& info, ConsumerGroupDescription* out) {
  if (live == nullptr || live->consumer() == nullptr) {
    // Clients then try DescribeGroups.
    out->error_code = Code(ErrorCode::kGroupIdNotFound);
    out->error_message =
        absl::StrCat("group ", out->group_id, live == nullptr ? " not found" : " is not a consumer group");
  } else if (!MaySeeTopics(*live->consumer(), info)) {
    out->error_code = Code(ErrorCode::kTopicAuthorizationFailed);
    out->error_message = "the group reads topics that this client is not authorized to describe";
  } else {
    DescribeConsumers(*live->consumer(), out);
  }
}

}  // namespace

bool MaySeeTopics(const group::ConsumerGroup& group, const RequestInfo& info) {
  return group::MayDescribeAssignments(group.options(), group.image(), group.roster(), info.principal,
                                       info.client_host);
}

std::vector<std::string> LimitRepeats(const std::vector<std::string>& names) {
  std::map<std::string_view, int> counts;
  std::vector<std::string> limited;
  for (const std::string& name : names) {
    if (++counts[name] <= 2) limited.push_back(name);
  }
  return limited;
}

void ConsumerGroups::Heartbeat(const RequestInfo& info, const protocol::ConsumerGroupHeartbeatRequest& request,
                               Respond<protocol::ConsumerGroupHeartbeatResponse> respond) {
  if (info.version >= 1 && request.member_id.empty())
    return respond(kToResponse({ErrorCode::kInvalidRequest, "the client must choose a member id"}));
  if (const size_t entries = EntriesOf(request); entries > group::kMaxMemberBytes / 2) {
    return respond(
        kToResponse({ErrorCode::kInvalidRequest,
                     absl::StrCat("a member cannot have ", entries, " topics and partitions; use several groups")}));
  }
  coordinator_->Heartbeat(
      request.group_id, ToHeartbeat(info, request),
      [knows_id = info.version >= 1, respond = std::move(respond)](group::HeartbeatAnswer answer) mutable {
        // librdkafka reads the id up to the next zero byte, which is the epoch's first only until a restore (K13).
        if (knows_id && answer.epoch >= 1 << 24) answer.member_id.clear();
        respond(kToResponse(answer));
      });
}

void ConsumerGroups::Describe(const RequestInfo& info, const protocol::ConsumerGroupDescribeRequest& request,
                              Respond<protocol::ConsumerGroupDescribeResponse> respond) {
  auto all = std::make_shared<Gathering<protocol::ConsumerGroupDescribeResponse>>(std::move(respond));
  const std::vector<std::string> names = LimitRepeats(request.group_ids);
  all->response.groups.resize(names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    ConsumerGroupDescription* const out = &all->response.groups[i];
    out->group_id = names[i];
    if (names[i].empty()) {
      out->error_code = Code(ErrorCode::kInvalidGroupId);
      continue;
    }
    all->Open();
    coordinator_->Describe(names[i], [all, out, info, with_operations = request.include_authorized_operations](
                                         ErrorCode error, const group::LiveGroup* live) {
      out->error_code = Code(error);
      if (error == ErrorCode::kNone) DescribeConsumerGroup(live, info, out);
      if (with_operations && out->error_code == 0) out->authorized_operations = kGroupOperations;
      all->Close();
    });
  }
  all->Close();
}

}  // namespace synod::broker::handlers
