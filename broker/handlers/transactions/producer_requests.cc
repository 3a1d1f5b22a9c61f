#include "broker/handlers/transactions/producer_requests.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/dispatch/unsupported.h"
#include "broker/handlers/metadata/read_only_topic.h"

namespace synod::broker::handlers {
namespace {

// PRODUCER_FENCED is known from version 4 of InitProducerId, and from version 2 of the other requests.
int16_t CodeForProducer(ErrorCode error, int16_t version, int16_t knows_fenced = 2) {
  return Code(error == ErrorCode::kProducerFenced && version < knows_fenced ? ErrorCode::kInvalidProducerEpoch : error);
}

template <typename Response>
transaction::Reply RespondWithProducer(Respond<Response> respond, int16_t version, int16_t knows_fenced = 2) {
  return [respond = std::move(respond), version, knows_fenced](const transaction::Outcome& outcome) mutable {
    // A fenced producer must not learn its successor's epoch (T7).
    const transaction::Producer producer =
        outcome.error == ErrorCode::kNone ? outcome.producer : transaction::Producer();
    respond({.error_code = CodeForProducer(outcome.error, version, knows_fenced),
             .producer_id = producer.id,
             .producer_epoch = producer.epoch});
  };
}

void InitProducerId(const cluster::ClusterImage* image, transaction::Coordinator* coordinator,
                    ProducerIds* producer_ids, const RequestInfo& info, const protocol::InitProducerIdRequest& request,
                    Respond<protocol::InitProducerIdResponse> respond) {
  if (!request.transactional_id || !OffersTransactions(*image))
    return producer_ids->Handle(info, request, std::move(respond));
  transaction::Reply reply = RespondWithProducer<protocol::InitProducerIdResponse>(std::move(respond), info.version, 4);
  if ((request.producer_id < 0) != (request.producer_epoch < 0)) return reply({ErrorCode::kInvalidRequest});
  // The controller is about to enable the feature.
  if (!cluster::IsInForce(*image, cluster::kTransactionsFeature)) return reply({ErrorCode::kCoordinatorLoadInProgress});
  coordinator->InitProducer(*request.transactional_id, info.principal, {request.producer_id, request.producer_epoch},
                            request.transaction_timeout_ms, std::move(reply));
}

using AddAnswer = std::shared_ptr<Gathering<protocol::AddPartitionsToTxnResponse>>;

// One transaction of a request in either shape. `results` belongs to `answer`.
template <typename Asked, typename Result>
void AddPartitionsOf(const cluster::ClusterImage& image, transaction::Coordinator* coordinator, const RequestInfo& info,
                     const Asked& asked, bool verify_only, const AddAnswer& answer, std::vector<Result>* results) {
  transaction::Participants participants;
  bool all_exist = true;
  for (const auto& topic : asked.topics) {
    results->emplace_back().name = topic.name;
    const ErrorCode missing =
        IsOffsetsTopic(image, topic.name) ? ErrorCode::kInvalidTopicException : ErrorCode::kUnknownTopicOrPartition;
    for (const int32_t index : topic.partitions) {
      const bool exists = image.partition({topic.name, index}) != nullptr;
      if (exists) participants.partitions[image.topic(topic.name)->id].insert(index);
      all_exist = all_exist && exists;
      results->back().results_by_partition.push_back(
          {index, Code(exists ? ErrorCode::kOperationNotAttempted : missing)});
    }
  }
  if (!all_exist || participants.partitions.empty()) return;
  answer->Open();
  auto reply = [answer, results, version = info.version](const transaction::Outcome& outcome) {
    for (Result& topic : *results) {
      for (auto& partition : topic.results_by_partition)
        partition.partition_error_code = CodeForProducer(outcome.error, version);
    }
    answer->Close();
  };
  const transaction::Producer producer{asked.producer_id, asked.producer_epoch};
  if (verify_only)
    return coordinator->VerifyParticipants(asked.transactional_id, producer, std::move(participants), reply);
  coordinator->AddParticipants(asked.transactional_id, producer, std::move(participants), info.connection, reply);
}

void AddPartitionsToTxn(const cluster::ClusterImage* image, transaction::Coordinator* coordinator,
                        const RequestInfo& info, const protocol::AddPartitionsToTxnRequest& request,
                        Respond<protocol::AddPartitionsToTxnResponse> respond) {
  const auto answer = std::make_shared<AddAnswer::element_type>(std::move(respond));
  AddPartitionsOf(*image, coordinator, info, request, false, answer, &answer->response.results_by_topic);
  answer->response.results_by_transaction.reserve(request.transactions.size());  // entries stay where they are
  for (const auto& asked : request.transactions) {
    auto& result = answer->response.results_by_transaction.emplace_back();
    result.transactional_id = asked.transactional_id;
    AddPartitionsOf(*image, coordinator, info, asked, asked.verify_only, answer, &result.topic_results);
  }
  answer->Close();
}

void AddOffsetsToTxn(transaction::Coordinator* coordinator, const RequestInfo& info,
                     const protocol::AddOffsetsToTxnRequest& request,
                     Respond<protocol::AddOffsetsToTxnResponse> respond) {
  coordinator->AddParticipants(
      request.transactional_id, {request.producer_id, request.producer_epoch}, {.groups = {request.group_id}},
      info.connection,
      [respond = std::move(respond), version = info.version](const transaction::Outcome& outcome) mutable {
        respond({.error_code = CodeForProducer(outcome.error, version)});
      });
}

void EndTxn(const BrokerOptions* options, transaction::Coordinator* coordinator, const RequestInfo& info,
            const protocol::EndTxnRequest& request, Respond<protocol::EndTxnResponse> respond) {
  constexpr int16_t kRaisesEpoch = 5;
  const transaction::Producer producer{request.producer_id, request.producer_epoch};
  // Older versions do not say which transaction they end. One on an older connection than the transaction's first is
  // late (KAFKA-17754), unless the client has a pool of connections. Not responding closes the connection.
  const bool guarded = options->refuse_late_end_txn && info.version < kRaisesEpoch;
  const transaction::LiveId* id = nullptr;
  if (guarded && coordinator->Find(request.transactional_id, &id) == ErrorCode::kNone &&
      id->record().producer == producer && info.connection < id->connection())
    return;
  coordinator->EndTransaction(request.transactional_id, producer, request.committed, info.version >= kRaisesEpoch,
                              RespondWithProducer<protocol::EndTxnResponse>(std::move(respond), info.version));
}

}  // namespace

void ServeProducerRequests(const BrokerOptions* options, const cluster::ClusterImage* image,
                           transaction::Coordinator* coordinator, ProducerIds* producer_ids, Dispatch* dispatch) {
  dispatch->Serve<protocol::InitProducerIdRequest>({0, 5},
                                                   std::bind_front(InitProducerId, image, coordinator, producer_ids));
  dispatch->Serve<protocol::AddPartitionsToTxnRequest>({0, 5}, std::bind_front(AddPartitionsToTxn, image, coordinator));
  dispatch->Serve<protocol::AddOffsetsToTxnRequest>({0, 4}, std::bind_front(AddOffsetsToTxn, coordinator));
  dispatch->Serve<protocol::EndTxnRequest>({0, 5}, std::bind_front(EndTxn, options, coordinator));
}

}  // namespace synod::broker::handlers
