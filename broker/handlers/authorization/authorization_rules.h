// The rules of the table in authorization.cc, and what they are built from. A rule answers its call, or removes what is
// denied from the request, passes the rest to the handler and adds the denials to the response. The operations and
// error codes are those of Kafka 3.9.
#pragma once

#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/handlers/authorization/caller.h"
#include "broker/handlers/dispatch/gate.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// authorize_records.cc
void Authorize(Caller& caller, Call<protocol::ProduceRequest>& call);
void Authorize(Caller& caller, Call<protocol::FetchRequest>& call);
void Authorize(Caller& caller, Call<protocol::ListOffsetsRequest>& call);
void Authorize(Caller& caller, Call<protocol::OffsetForLeaderEpochRequest>& call);
void Authorize(Caller& caller, Call<protocol::DeleteRecordsRequest>& call);
void Authorize(Caller& caller, Call<protocol::InitProducerIdRequest>& call);
// authorize_groups.cc
void Authorize(Caller& caller, Call<protocol::FindCoordinatorRequest>& call);
void Authorize(Caller& caller, Call<protocol::OffsetCommitRequest>& call);
void Authorize(Caller& caller, Call<protocol::OffsetFetchRequest>& call);
void Authorize(Caller& caller, Call<protocol::OffsetDeleteRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeGroupsRequest>& call);
void Authorize(Caller& caller, Call<protocol::ListGroupsRequest>& call);
void Authorize(Caller& caller, Call<protocol::DeleteGroupsRequest>& call);
void Authorize(Caller& caller, Call<protocol::ConsumerGroupHeartbeatRequest>& call);
void Authorize(Caller& caller, Call<protocol::ConsumerGroupDescribeRequest>& call);
void Authorize(Caller& caller, Call<protocol::ShareGroupHeartbeatRequest>& call);
void Authorize(Caller& caller, Call<protocol::ShareGroupDescribeRequest>& call);
// authorize_shares.cc
void Authorize(Caller& caller, Call<protocol::ShareFetchRequest>& call);
void Authorize(Caller& caller, Call<protocol::ShareAcknowledgeRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeShareGroupOffsetsRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterShareGroupOffsetsRequest>& call);
void Authorize(Caller& caller, Call<protocol::DeleteShareGroupOffsetsRequest>& call);
// authorize_transactions.cc
void Authorize(Caller& caller, Call<protocol::AddPartitionsToTxnRequest>& call);
void Authorize(Caller& caller, Call<protocol::AddOffsetsToTxnRequest>& call);
void Authorize(Caller& caller, Call<protocol::TxnOffsetCommitRequest>& call);
void Authorize(Caller& caller, Call<protocol::EndTxnRequest>& call);
void Authorize(Caller& caller, Call<protocol::WriteTxnMarkersRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeProducersRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeTransactionsRequest>& call);
void Authorize(Caller& caller, Call<protocol::ListTransactionsRequest>& call);

// authorize_topics.cc
void Authorize(Caller& caller, Call<protocol::MetadataRequest>& call);
void Authorize(Caller& caller, Call<protocol::CreateTopicsRequest>& call);
void Authorize(Caller& caller, Call<protocol::DeleteTopicsRequest>& call);
void Authorize(Caller& caller, Call<protocol::CreatePartitionsRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeConfigsRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterConfigsRequest>& call);
void Authorize(Caller& caller, Call<protocol::IncrementalAlterConfigsRequest>& call);
void Authorize(Caller& caller, Call<protocol::ListConfigResourcesRequest>& call);
// authorize_cluster.cc
void Authorize(Caller& caller, Call<protocol::DescribeClusterRequest>& call);
void Authorize(Caller& caller, Call<protocol::DescribeTopicPartitionsRequest>& call);
void Authorize(Caller& caller, Call<protocol::UnregisterBrokerRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterReplicaLogDirsRequest>& call);
void Authorize(Caller& caller, Call<protocol::ElectLeadersRequest>& call);
void Authorize(Caller& caller, Call<protocol::AcceptGapsRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterPartitionReassignmentsRequest>& call);
void Authorize(Caller& caller, Call<protocol::CreateAclsRequest>& call);
void Authorize(Caller& caller, Call<protocol::DeleteAclsRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterClientQuotasRequest>& call);
void Authorize(Caller& caller, Call<protocol::AlterUserScramCredentialsRequest>& call);

inline constexpr char kAuthorizationFailed[] = "authorization failed";

// A response, or an entry of one, that has only this error.
template <typename Result>
Result Failure(int16_t error_code, const std::string& message = kAuthorizationFailed) {
  Result result;
  result.error_code = error_code;
  if constexpr (requires { result.error_message; }) result.error_message = message;
  return result;
}

template <typename Request>
void Proceed(Call<Request>& call) {
  call.handler(call.info, call.request, std::move(call.respond));
}

// `amend` gets a copy of the handler's response before it is sent.
template <typename Request, typename Amend>
void Proceed(Call<Request>& call, Amend amend) {
  using Response = typename Request::Response;
  call.handler(call.info, call.request,
               [respond = std::move(call.respond), amend = std::move(amend)](const Response& original) mutable {
                 // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): most `amend`s change it.
                 Response response = original;
                 amend(response);
                 respond(response);
               });
}

// Removes the entries for which `refuse` returns a response entry, and returns those.
template <typename Asked, typename Refuse>
auto TakeRefused(std::vector<Asked>* asked, Refuse refuse) {
  std::vector<typename std::invoke_result_t<Refuse, const Asked&>::value_type> refused;
  std::erase_if(*asked, [&](const Asked& entry) {
    auto refusal = refuse(entry);
    if (!refusal.has_value()) return false;
    refused.push_back(*std::move(refusal));
    return true;
  });
  return refused;
}

template <typename Entry>
void AddRefused(const std::vector<Entry>& refused, std::vector<Entry>* entries) {
  entries->insert(entries->end(), refused.begin(), refused.end());
}

// Passes on what is left of the request, and adds `refused` to that list of its response.
template <typename Request, typename Entry>
void Proceed(Call<Request>& call, std::vector<Entry> refused, std::vector<Entry> Request::Response::*list) {
  if (refused.empty()) return Proceed(call);
  Proceed(call, [refused = std::move(refused), list](auto& response) { AddRefused(refused, &(response.*list)); });
}

// One error for all partitions of a topic, for the APIs whose entries have a name and partition indexes.
template <typename Topic, typename Asked>
Topic FailedPartitions(const Asked& asked, int16_t error_code) {
  Topic topic;
  topic.name = asked.name;
  if constexpr (requires { asked.topic_id; }) topic.topic_id = asked.topic_id;
  for (const auto& partition : asked.partitions) {
    topic.partitions.emplace_back().partition_index = partition.partition_index;
    topic.partitions.back().error_code = error_code;
  }
  return topic;
}

template <typename Topic, typename Asked>
Topic DeniedPartitions(const Asked& asked, ResourceType type = ResourceType::kTopic) {
  return FailedPartitions<Topic>(asked, DenialCode(type));
}

// Takes the topics of such an API on which the caller may not do `operation`.
template <typename Topic, typename Asked>
std::vector<Topic> TakeDeniedTopics(Caller& caller, AclOperation operation, std::vector<Asked>* topics) {
  return TakeRefused(topics, [&](const Asked& topic) -> std::optional<Topic> {
    TopicId id;
    if constexpr (requires { topic.topic_id; }) id = topic.topic_id;
    const int16_t error = caller.TopicError(operation, topic.name, id);
    if (error == 0) return std::nullopt;
    return FailedPartitions<Topic>(topic, error);
  });
}

// The topics of an OffsetCommit or TxnOffsetCommit. `denied`: a resource that the whole request needs.
template <typename Request>
void AuthorizeCommit(Caller& caller, Call<Request>& call, std::optional<ResourceType> denied) {
  using Response = typename Request::Response;
  using Topic = typename Response::Topics;
  Response response;
  if (denied) {
    for (const auto& topic : call.request.topics) response.topics.push_back(DeniedPartitions<Topic>(topic, *denied));
    return call.respond(response);
  }
  response.topics = TakeDeniedTopics<Topic>(caller, AclOperation::kRead, &call.request.topics);
  if (call.request.topics.empty() && !response.topics.empty()) return call.respond(response);
  Proceed(call, std::move(response.topics), &Response::topics);
}

// The first error among the entries; 0: none.
template <typename Entry>
int16_t FirstError(const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (entry.error_code != 0) return entry.error_code;
  }
  return 0;
}

// Limits a cluster_authorized_operations field that was asked for.
inline void LimitClusterOperations(const Caller& caller, int32_t* operations) {
  const bool may_know = caller.May(AclOperation::kDescribe, ResourceType::kCluster);
  *operations &= may_know ? caller.Granted(ResourceType::kCluster) : 0;
}

}  // namespace synod::broker::handlers
