// Authorization of the APIs about transactions.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/handlers/authorization/authorization_rules.h"

namespace synod::broker::handlers {
namespace {

// The type of the first resource that a request with a transactional id, and perhaps a group, may not use.
template <typename Request>
std::optional<ResourceType> DeniedToProducer(Caller& caller, const Request& request) {
  if (!caller.Require(AclOperation::kWrite, ResourceType::kTransactionalId, request.transactional_id))
    return ResourceType::kTransactionalId;
  if constexpr (requires { request.group_id; }) {
    if (!caller.Require(AclOperation::kRead, ResourceType::kGroup, request.group_id)) return ResourceType::kGroup;
  }
  return std::nullopt;
}

template <typename Request>
void AuthorizeProducer(Caller& caller, Call<Request>& call) {
  const std::optional<ResourceType> denied = DeniedToProducer(caller, call.request);
  denied ? call.respond(Failure<typename Request::Response>(DenialCode(*denied))) : Proceed(call);
}

template <typename Topic, typename Asked>
Topic DeniedIndexes(const Asked& asked, ResourceType type) {
  Topic topic{asked.name};
  for (const int32_t index : asked.partition_indexes) topic.partitions.push_back({index, DenialCode(type)});
  return topic;
}

}  // namespace

void Authorize(Caller& caller, Call<protocol::AddOffsetsToTxnRequest>& call) { AuthorizeProducer(caller, call); }

void Authorize(Caller& caller, Call<protocol::EndTxnRequest>& call) { AuthorizeProducer(caller, call); }

void Authorize(Caller& caller, Call<protocol::AddPartitionsToTxnRequest>& call) {
  using Response = protocol::AddPartitionsToTxnResponse;
  constexpr int16_t kBetweenBrokers = 4;
  if (call.info.version >= kBetweenBrokers) {
    if (caller.Require(AclOperation::kClusterAction, ResourceType::kCluster)) return Proceed(call);
    return call.respond(Failure<Response>(DenialCode(ResourceType::kCluster)));
  }
  const std::optional<ResourceType> whole = DeniedToProducer(caller, call.request);
  bool allowed = !whole;
  Response response;
  for (const auto& topic : call.request.topics) {
    int16_t error = whole ? DenialCode(*whole) : Code(ErrorCode::kOperationNotAttempted);
    if (!whole && !caller.Require(AclOperation::kWrite, ResourceType::kTopic, topic.name)) {
      error = DenialCode(ResourceType::kTopic);
      allowed = false;
    }
    response.results_by_topic.emplace_back().name = topic.name;
    for (const int32_t index : topic.partitions)
      response.results_by_topic.back().results_by_partition.push_back({index, error});
  }
  allowed ? Proceed(call) : call.respond(response);
}

void Authorize(Caller& caller, Call<protocol::TxnOffsetCommitRequest>& call) {
  AuthorizeCommit(caller, call, DeniedToProducer(caller, call.request));
}

void Authorize(Caller& caller, Call<protocol::WriteTxnMarkersRequest>& call) {
  using Response = protocol::WriteTxnMarkersResponse;
  if (caller.May(AclOperation::kClusterAction, ResourceType::kCluster) ||
      caller.Require(AclOperation::kAlter, ResourceType::kCluster)) {
    return Proceed(call, [caller](Response& response) {
      for (const auto& marker : response.markers) {
        for (const auto& topic : marker.topics) {
          caller.Audit(ResourceText(ResourceType::kTopic, topic.name), FirstError(topic.partitions),
                       absl::StrCat("producer ", marker.producer_id));
        }
      }
    });
  }
  Response response;
  for (const auto& marker : call.request.markers) {
    response.markers.emplace_back().producer_id = marker.producer_id;
    for (const auto& topic : marker.topics)
      response.markers.back().topics.push_back(DeniedIndexes<Response::Markers::Topics>(topic, ResourceType::kCluster));
  }
  call.respond(response);
}

void Authorize(Caller& caller, Call<protocol::DescribeProducersRequest>& call) {
  using Response = protocol::DescribeProducersResponse;
  auto refused = TakeRefused(&call.request.topics, [&](const auto& topic) -> std::optional<Response::Topics> {
    if (caller.Require(AclOperation::kRead, ResourceType::kTopic, topic.name)) return std::nullopt;
    return DeniedIndexes<Response::Topics>(topic, ResourceType::kTopic);
  });
  Proceed(call, std::move(refused), &Response::topics);
}

void Authorize(Caller& caller, Call<protocol::DescribeTransactionsRequest>& call) {
  using Response = protocol::DescribeTransactionsResponse;
  auto refused = TakeRefused(&call.request.transactional_ids,
                             [&](const std::string& id) -> std::optional<Response::TransactionStates> {
                               if (caller.Require(AclOperation::kDescribe, ResourceType::kTransactionalId, id))
                                 return std::nullopt;
                               return Response::TransactionStates{DenialCode(ResourceType::kTransactionalId), id};
                             });
  Proceed(call, [caller, refused = std::move(refused)](Response& response) {
    for (auto& state : response.transaction_states) {
      std::erase_if(state.topics, [&](const auto& topic) {
        return !caller.May(AclOperation::kDescribe, ResourceType::kTopic, topic.topic);
      });
    }
    AddRefused(refused, &response.transaction_states);
  });
}

void Authorize(Caller& caller, Call<protocol::ListTransactionsRequest>& call) {
  Proceed(call, [caller](protocol::ListTransactionsResponse& response) {
    std::erase_if(response.transaction_states, [&](const auto& state) {
      return !caller.May(AclOperation::kDescribe, ResourceType::kTransactionalId, state.transactional_id);
    });
  });
}

}  // namespace synod::broker::handlers
