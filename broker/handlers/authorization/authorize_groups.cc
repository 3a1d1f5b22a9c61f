// Authorization of the APIs about consumer groups and their offsets.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/authorization/authorization_rules.h"

namespace synod::broker::handlers {
namespace {

// Topics that were asked for by name get an error; a listing of all leaves them out.
template <typename Topic>
void HideOffsets(Caller& caller, bool by_name, std::vector<Topic>* topics) {
  if (!by_name) {
    std::erase_if(*topics, [&](const Topic& topic) {
      return !caller.May(AclOperation::kDescribe, ResourceType::kTopic, topic.name);
    });
    return;
  }
  for (Topic& topic : *topics) {
    if (topic.name.empty()) continue;  // an unknown topic id
    if (caller.Require(AclOperation::kDescribe, ResourceType::kTopic, topic.name)) continue;
    for (auto& partition : topic.partitions)
      partition = {partition.partition_index, -1, -1, "", DenialCode(ResourceType::kTopic)};
  }
}

void AuthorizeOffsetsOfOneGroup(Caller& caller, Call<protocol::OffsetFetchRequest>& call) {
  using Response = protocol::OffsetFetchResponse;
  const protocol::OffsetFetchRequest& request = call.request;
  if (caller.Require(AclOperation::kDescribe, ResourceType::kGroup, request.group_id)) {
    return Proceed(call, [caller, by_name = request.topics.has_value()](Response& response) mutable {
      HideOffsets(caller, by_name, &response.topics);
    });
  }
  auto response = Failure<Response>(DenialCode(ResourceType::kGroup));
  constexpr int16_t kHasGroupError = 2;
  if (call.info.version < kHasGroupError && request.topics.has_value()) {
    for (const auto& topic : *request.topics) {
      response.topics.emplace_back().name = topic.name;
      for (const int32_t partition : topic.partition_indexes)
        response.topics.back().partitions.push_back({partition, -1, -1, "", response.error_code});
    }
  }
  call.respond(response);
}

// The entries of DescribeGroups and DeleteGroups.
template <typename Entry>
std::vector<Entry> TakeDeniedGroups(Caller& caller, AclOperation operation, std::vector<std::string>* groups) {
  return TakeRefused(groups, [&](const std::string& group) -> std::optional<Entry> {
    if (caller.Require(operation, ResourceType::kGroup, group)) return std::nullopt;
    auto entry = Failure<Entry>(DenialCode(ResourceType::kGroup));
    entry.group_id = group;
    return entry;
  });
}

template <typename Request>
void AuthorizeDescription(Caller& caller, Call<Request>& call, std::vector<std::string>* names) {
  using Response = typename Request::Response;
  auto refused = TakeDeniedGroups<typename Response::Groups>(caller, AclOperation::kDescribe, names);
  Proceed(call, [caller, with_operations = call.request.include_authorized_operations,
                 refused = std::move(refused)](Response& response) {
    for (auto& group : response.groups) {
      if (with_operations && group.error_code == 0)
        group.authorized_operations &= caller.Granted(ResourceType::kGroup, group.group_id);
    }
    AddRefused(refused, &response.groups);
  });
}

template <typename Request>
void AuthorizeHeartbeat(Caller& caller, Call<Request>& call) {
  using Response = typename Request::Response;
  if (!caller.Require(AclOperation::kRead, ResourceType::kGroup, call.request.group_id))
    return call.respond(Failure<Response>(DenialCode(ResourceType::kGroup)));
  if (!call.request.subscribed_topic_names) return Proceed(call);
  for (const std::string& topic : *call.request.subscribed_topic_names) {
    if (!caller.Require(AclOperation::kDescribe, ResourceType::kTopic, topic))
      return call.respond(
          Failure<Response>(DenialCode(ResourceType::kTopic), "not authorized to describe topic " + topic));
  }
  Proceed(call);
}

}  // namespace

void Authorize(Caller& caller, Call<protocol::FindCoordinatorRequest>& call) {
  using Response = protocol::FindCoordinatorResponse;
  constexpr int8_t kTransactionalIdKey = 1;
  constexpr int16_t kTakesManyKeys = 4;
  const ResourceType type =
      call.request.key_type == kTransactionalIdKey ? ResourceType::kTransactionalId : ResourceType::kGroup;
  if (call.info.version < kTakesManyKeys) {
    if (caller.Require(AclOperation::kDescribe, type, call.request.key)) return Proceed(call);
    auto response = Failure<Response>(DenialCode(type));
    response.node_id = response.port = -1;
    return call.respond(response);
  }
  auto refused =
      TakeRefused(&call.request.coordinator_keys, [&](const std::string& key) -> std::optional<Response::Coordinators> {
        if (caller.Require(AclOperation::kDescribe, type, key)) return std::nullopt;
        return Response::Coordinators{key, -1, "", -1, DenialCode(type), kAuthorizationFailed};
      });
  Proceed(call, std::move(refused), &Response::coordinators);
}

void Authorize(Caller& caller, Call<protocol::OffsetCommitRequest>& call) {
  const bool allowed = caller.Require(AclOperation::kRead, ResourceType::kGroup, call.request.group_id);
  AuthorizeCommit(caller, call, allowed ? std::nullopt : std::optional(ResourceType::kGroup));
}

void Authorize(Caller& caller, Call<protocol::OffsetFetchRequest>& call) {
  using Response = protocol::OffsetFetchResponse;
  constexpr int16_t kTakesManyGroups = 8;
  if (call.info.version < kTakesManyGroups) return AuthorizeOffsetsOfOneGroup(caller, call);
  auto refused = TakeRefused(&call.request.groups, [&](const auto& group) -> std::optional<Response::Groups> {
    if (caller.Require(AclOperation::kDescribe, ResourceType::kGroup, group.group_id)) return std::nullopt;
    return Response::Groups{group.group_id, {}, DenialCode(ResourceType::kGroup)};
  });
  std::vector<bool> by_name;  // the handler answers in the order of the request
  by_name.reserve(call.request.groups.size());
  for (const auto& group : call.request.groups) by_name.push_back(group.topics.has_value());
  Proceed(call, [caller, by_name = std::move(by_name), refused = std::move(refused)](Response& response) mutable {
    for (size_t i = 0; i < response.groups.size(); ++i) HideOffsets(caller, by_name[i], &response.groups[i].topics);
    AddRefused(refused, &response.groups);
  });
}

void Authorize(Caller& caller, Call<protocol::OffsetDeleteRequest>& call) {
  using Response = protocol::OffsetDeleteResponse;
  if (!caller.Require(AclOperation::kDelete, ResourceType::kGroup, call.request.group_id))
    return call.respond(Failure<Response>(DenialCode(ResourceType::kGroup)));
  auto refused = TakeDeniedTopics<Response::Topics>(caller, AclOperation::kRead, &call.request.topics);
  Proceed(call, [caller, group = ResourceText(ResourceType::kGroup, call.request.group_id),
                 refused = std::move(refused)](Response& response) {
    if (response.error_code != 0) return caller.Audit(group, response.error_code);
    for (const auto& topic : response.topics)
      caller.Audit(group, FirstError(topic.partitions), ResourceText(ResourceType::kTopic, topic.name));
    AddRefused(refused, &response.topics);
  });
}

void Authorize(Caller& caller, Call<protocol::DescribeGroupsRequest>& call) {
  AuthorizeDescription(caller, call, &call.request.groups);
}

// The handler checks the topics, which only the group knows.
void Authorize(Caller& caller, Call<protocol::ConsumerGroupDescribeRequest>& call) {
  AuthorizeDescription(caller, call, &call.request.group_ids);
}

// The topics of a regex are filtered when the target assignment is computed (G8).
void Authorize(Caller& caller, Call<protocol::ConsumerGroupHeartbeatRequest>& call) {
  AuthorizeHeartbeat(caller, call);
}

void Authorize(Caller& caller, Call<protocol::ShareGroupHeartbeatRequest>& call) { AuthorizeHeartbeat(caller, call); }

void Authorize(Caller& caller, Call<protocol::ShareGroupDescribeRequest>& call) {
  using Response = protocol::ShareGroupDescribeResponse;
  call.respond = [caller, respond = std::move(call.respond)](Response response) mutable {
    const auto reads_hidden = [&caller](const Response::Groups::Members& member) {
      return std::ranges::any_of(member.assignment.topic_partitions, [&caller](const auto& topic) {
        return !caller.May(AclOperation::kDescribe, ResourceType::kTopic, topic.topic_name);
      });
    };
    for (Response::Groups& group : response.groups) {
      if (std::ranges::none_of(group.members, reads_hidden)) continue;
      group = {DenialCode(ResourceType::kTopic),
               "the group reads topics that this client is not authorized to describe", group.group_id};
    }
    respond(response);
  };
  AuthorizeDescription(caller, call, &call.request.group_ids);
}

void Authorize(Caller& caller, Call<protocol::ListGroupsRequest>& call) {
  if (caller.May(AclOperation::kDescribe, ResourceType::kCluster)) return Proceed(call);
  Proceed(call, [caller](protocol::ListGroupsResponse& response) {
    std::erase_if(response.groups, [&](const auto& group) {
      return !caller.May(AclOperation::kDescribe, ResourceType::kGroup, group.group_id);
    });
  });
}

void Authorize(Caller& caller, Call<protocol::DeleteGroupsRequest>& call) {
  using Response = protocol::DeleteGroupsResponse;
  auto refused = TakeDeniedGroups<Response::Results>(caller, AclOperation::kDelete, &call.request.groups_names);
  Proceed(call, [caller, refused = std::move(refused)](Response& response) {
    for (const auto& group : response.results)
      caller.Audit(ResourceText(ResourceType::kGroup, group.group_id), group.error_code);
    AddRefused(refused, &response.results);
  });
}

}  // namespace synod::broker::handlers
