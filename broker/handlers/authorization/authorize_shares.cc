// Authorization of the APIs that only share groups have. Their heartbeats and descriptions are in authorize_groups.cc.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/authorization/authorization_rules.h"

namespace synod::broker::handlers {
namespace {

// The session checks each topic whenever it lends or acknowledges. Its denials are recorded here.
template <typename Request>
void AuthorizeShareSession(Caller& caller, Call<Request>& call) {
  using Response = typename Request::Response;
  if (!caller.Require(AclOperation::kRead, ResourceType::kGroup, call.request.group_id.value_or("")))
    return call.respond(Failure<Response>(DenialCode(ResourceType::kGroup)));
  call.handler(call.info, call.request, [caller, respond = std::move(call.respond)](const Response& response) mutable {
    const auto denied = [](const auto& partition) { return partition.error_code == DenialCode(ResourceType::kTopic); };
    for (const auto& topic : response.responses) {
      if (std::ranges::any_of(topic.partitions, denied)) caller.TopicError(AclOperation::kRead, "", topic.topic_id);
    }
    respond(response);
  });
}

template <typename Request>
void AuthorizeShareChange(Caller& caller, Call<Request>& call, AclOperation on_group) {
  using Response = typename Request::Response;
  using Topic = typename Response::Responses;
  constexpr bool kHasPartitions = requires(Topic topic) { topic.partitions; };
  if (!caller.Require(on_group, ResourceType::kGroup, call.request.group_id))
    return call.respond(Failure<Response>(DenialCode(ResourceType::kGroup)));
  auto refused = TakeRefused(&call.request.topics, [&](const auto& asked) -> std::optional<Topic> {
    if (caller.Require(AclOperation::kRead, ResourceType::kTopic, asked.topic_name)) return std::nullopt;
    Topic topic{asked.topic_name};
    if constexpr (kHasPartitions) {
      for (const auto& partition : asked.partitions)
        topic.partitions.push_back({partition.partition_index, DenialCode(ResourceType::kTopic), kAuthorizationFailed});
    } else {
      topic.error_code = DenialCode(ResourceType::kTopic);
      topic.error_message = kAuthorizationFailed;
    }
    return topic;
  });
  Proceed(call, [caller, group = ResourceText(ResourceType::kGroup, call.request.group_id),
                 refused = std::move(refused)](Response& response) {
    if (response.error_code != 0) return caller.Audit(group, response.error_code);
    for (const Topic& topic : response.responses) {
      const std::string resource = ResourceText(ResourceType::kTopic, topic.topic_name);
      if constexpr (kHasPartitions) {
        caller.Audit(group, FirstError(topic.partitions), resource);
      } else {
        caller.Audit(group, topic.error_code, resource);
      }
    }
    AddRefused(refused, &response.responses);
  });
}

}  // namespace

void Authorize(Caller& caller, Call<protocol::ShareFetchRequest>& call) { AuthorizeShareSession(caller, call); }

void Authorize(Caller& caller, Call<protocol::ShareAcknowledgeRequest>& call) { AuthorizeShareSession(caller, call); }

void Authorize(Caller& caller, Call<protocol::AlterShareGroupOffsetsRequest>& call) {
  AuthorizeShareChange(caller, call, AclOperation::kRead);
}

void Authorize(Caller& caller, Call<protocol::DeleteShareGroupOffsetsRequest>& call) {
  AuthorizeShareChange(caller, call, AclOperation::kDelete);
}

// Topics that were asked for by name get an error; a listing of all leaves them out.
void Authorize(Caller& caller, Call<protocol::DescribeShareGroupOffsetsRequest>& call) {
  using Response = protocol::DescribeShareGroupOffsetsResponse;
  using Group = Response::Groups;
  auto refused = TakeRefused(&call.request.groups, [&](const auto& asked) -> std::optional<Group> {
    if (caller.Require(AclOperation::kDescribe, ResourceType::kGroup, asked.group_id)) return std::nullopt;
    return Group{asked.group_id, {}, DenialCode(ResourceType::kGroup), kAuthorizationFailed};
  });
  std::vector<bool> by_name;  // the handler answers in the order of the request
  by_name.reserve(call.request.groups.size());
  for (const auto& group : call.request.groups) by_name.push_back(group.topics.has_value());
  Proceed(call, [caller, by_name = std::move(by_name), refused = std::move(refused)](Response& response) mutable {
    for (size_t i = 0; i < response.groups.size(); ++i) {
      std::erase_if(response.groups[i].topics, [&](const Group::Topics& topic) {
        return !by_name[i] && !caller.May(AclOperation::kDescribe, ResourceType::kTopic, topic.topic_name);
      });
      for (Group::Topics& topic : response.groups[i].topics) {
        if (caller.Require(AclOperation::kDescribe, ResourceType::kTopic, topic.topic_name)) continue;
        topic.topic_id = {};
        for (auto& partition : topic.partitions)
          partition = {partition.partition_index, -1, 0, -1, DenialCode(ResourceType::kTopic), kAuthorizationFailed};
      }
    }
    AddRefused(refused, &response.groups);
  });
}

}  // namespace synod::broker::handlers
