// Authorization of the APIs that change the cluster as a whole: leaders, replicas, ACLs, quotas and credentials.
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/handlers/authorization/admin_requests.h"
#include "broker/handlers/authorization/authorization_rules.h"
#include "broker/handlers/dispatch/request_failure.h"
#include "broker/handlers/metadata/topic_partitions.h"

namespace synod::broker::handlers {
namespace {

// Changes of who may do what. With an audit log they run only after it has recorded the attempt (A17); `audit` then
// records the outcome.
template <typename Request, typename Audit>
void AuthorizeAdministration(Caller& caller, Call<Request>& call, AclOperation operation, Audit audit) {
  if (!caller.Require(operation, ResourceType::kCluster))
    return call.respond(*RequestFailure::Of(call.request, call.info.version,
                                            {ErrorCode::kClusterAuthorizationFailed, kAuthorizationFailed}));
  if (!caller.audits()) return Proceed(call);
  caller.AuditFirst([caller, audit, info = call.info, request = std::move(call.request), handler = call.handler,
                     respond = std::move(call.respond)](const absl::Status& status) mutable {
    if (!status.ok()) {
      return respond(*RequestFailure::Of(
          request, info.version,
          {ErrorCode::kUnknownServerError, absl::StrCat("refused because it cannot be audited: ", status.message())}));
    }
    Request consumed = request;
    handler(info, consumed,
            [caller, audit, request = std::move(request),
             respond = std::move(respond)](const typename Request::Response& response) mutable {
              audit(caller, request, response);
              respond(response);
            });
  });
}

}  // namespace

void Authorize(Caller& caller, Call<protocol::DescribeClusterRequest>& call) {
  if (!call.request.include_cluster_authorized_operations) return Proceed(call);
  Proceed(call, [caller](protocol::DescribeClusterResponse& response) {
    if (response.error_code == 0) LimitClusterOperations(caller, &response.cluster_authorized_operations);
  });
}

// Topics are filtered before the page is cut, so that its cursor cannot name a hidden one.
void Authorize(Caller& caller, Call<protocol::DescribeTopicPartitionsRequest>& call) {
  using Response = protocol::DescribeTopicPartitionsResponse;
  auto& request = call.request;
  const auto names = TopicsFromCursor(caller.image(), request);
  if (!names) return Proceed(call);
  const bool all = std::exchange(request.topics, {}).empty();
  Response denied;
  for (const std::string& name : *names) {
    if (all && !caller.May(AclOperation::kDescribe, ResourceType::kTopic, name)) continue;
    if (caller.Require(AclOperation::kDescribe, ResourceType::kTopic, name)) {
      request.topics.push_back({name});
    } else {
      denied.topics.push_back({DenialCode(ResourceType::kTopic), name});
    }
  }
  if (request.topics.empty()) return call.respond(denied);
  if (request.cursor && request.cursor->topic_name != request.topics[0].name) request.cursor.reset();
  Proceed(call, [caller, denied = std::move(denied)](Response& response) {
    for (auto& topic : response.topics)
      topic.topic_authorized_operations &= caller.Granted(ResourceType::kTopic, *topic.name);
    AddRefused(denied.topics, &response.topics);
  });
}

void Authorize(Caller& caller, Call<protocol::UnregisterBrokerRequest>& call) {
  using Response = protocol::UnregisterBrokerResponse;
  if (!caller.Require(AclOperation::kAlter, ResourceType::kCluster))
    return call.respond(Failure<Response>(DenialCode(ResourceType::kCluster)));
  Proceed(call, [caller, id = call.request.broker_id](const Response& response) {
    caller.Audit(ResourceText(ResourceType::kCluster), response.error_code, absl::StrCat("broker ", id));
  });
}

void Authorize(Caller& caller, Call<protocol::AlterReplicaLogDirsRequest>& call) {
  if (!caller.Require(AclOperation::kAlter, ResourceType::kCluster)) {
    return call.respond(AlterReplicaLogDirs(
        call.request, [](const auto&, const auto&) { return ErrorCode::kClusterAuthorizationFailed; }));
  }
  Proceed(call, [caller](const protocol::AlterReplicaLogDirsResponse& response) {
    for (const auto& topic : response.results)
      caller.Audit(ResourceText(ResourceType::kTopic, topic.topic_name), FirstError(topic.partitions));
  });
}

void Authorize(Caller& caller, Call<protocol::ElectLeadersRequest>& call) {
  using Response = protocol::ElectLeadersResponse;
  if (caller.Require(AclOperation::kAlter, ResourceType::kCluster)) {
    return Proceed(call, [caller, type = call.request.election_type](const Response& response) {
      for (const auto& topic : response.replica_election_results) {
        caller.Audit(ResourceText(ResourceType::kTopic, topic.topic), FirstError(topic.partition_result),
                     type == 0 ? "preferred" : "unclean");
      }
    });
  }
  auto response = Failure<Response>(DenialCode(ResourceType::kCluster));
  if (!call.request.topic_partitions.has_value()) return call.respond(response);
  for (const auto& topic : *call.request.topic_partitions) {
    auto& out = response.replica_election_results.emplace_back();
    out.topic = topic.topic;
    for (const int32_t partition : topic.partitions) out.partition_result.push_back({partition, response.error_code});
  }
  call.respond(response);
}

void Authorize(Caller& caller, Call<protocol::AlterPartitionReassignmentsRequest>& call) {
  using Response = protocol::AlterPartitionReassignmentsResponse;
  if (caller.Require(AclOperation::kAlter, ResourceType::kCluster)) {
    return Proceed(call, [caller](const Response& response) {
      for (const auto& topic : response.responses)
        caller.Audit(ResourceText(ResourceType::kTopic, topic.name), FirstError(topic.partitions));
    });
  }
  auto response = Failure<Response>(DenialCode(ResourceType::kCluster));
  for (const auto& topic : call.request.topics)
    response.responses.push_back(DeniedPartitions<Response::Responses>(topic, ResourceType::kCluster));
  call.respond(response);
}

void Authorize(Caller& caller, Call<protocol::AcceptGapsRequest>& call) {
  using Response = protocol::AcceptGapsResponse;
  if (!caller.Require(AclOperation::kAlter, ResourceType::kCluster))
    return call.respond(Response{.error_code = Code(ErrorCode::kClusterAuthorizationFailed)});
  if (call.request.accepted.empty()) return Proceed(call);
  Proceed(call, [caller, topic = call.request.topic, partition = call.request.partition](const Response& response) {
    // The command repeats its request until the gaps are gone.
    if (response.error_code != 0 || !response.gaps.empty())
      caller.Audit(ResourceText(ResourceType::kTopic, topic), response.error_code,
                   absl::StrCat("partition ", partition));
  });
}

void Authorize(Caller& caller, Call<protocol::CreateAclsRequest>& call) {
  AuthorizeAdministration(caller, call, AclOperation::kAlter,
                          [](Caller& who, const auto& request, const auto& response) {
                            for (size_t i = 0; i < request.creations.size(); ++i) {
                              const auto& acl = request.creations[i];
                              who.Audit(AclResourceOf(acl, acl.resource_pattern_type).ToString(),
                                        response.results[i].error_code, AclEntryOf(acl).ToString());
                            }
                          });
}

void Authorize(Caller& caller, Call<protocol::DeleteAclsRequest>& call) {
  AuthorizeAdministration(caller, call, AclOperation::kAlter, [](Caller& who, const auto&, const auto& response) {
    for (const auto& filter : response.filter_results) {
      for (const auto& acl : filter.matching_acls)
        who.Audit(AclResourceOf(acl, acl.pattern_type).ToString(), acl.error_code, AclEntryOf(acl).ToString());
      if (filter.error_code != 0 || filter.matching_acls.empty())
        who.Audit(ResourceText(ResourceType::kCluster), filter.error_code);
    }
  });
}

void Authorize(Caller& caller, Call<protocol::AlterClientQuotasRequest>& call) {
  AuthorizeAdministration(
      caller, call, AclOperation::kAlterConfigs, [](Caller& who, const auto& request, const auto& response) {
        for (const auto& entry : response.entries) {
          std::string entity;
          for (const auto& part : entry.entity)
            absl::StrAppend(&entity, entity.empty() ? "" : ",", part.entity_type, ":",
                            part.entity_name.value_or("<default>"));
          who.Audit(std::move(entity), entry.error_code, request.validate_only ? "validate only" : "");
        }
      });
}

void Authorize(Caller& caller, Call<protocol::AlterUserScramCredentialsRequest>& call) {
  AuthorizeAdministration(caller, call, AclOperation::kAlter, [](Caller& who, const auto&, const auto& response) {
    for (const auto& result : response.results)
      who.Audit(ResourceText(ResourceType::kUser, result.user), result.error_code);
  });
}

}  // namespace synod::broker::handlers
