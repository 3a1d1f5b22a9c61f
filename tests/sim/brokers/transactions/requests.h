// The requests of transactional clients in one shape, so that routing, retries and repetition are written once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/transactions/truth.h"

namespace synod::sim {

struct TransactionAnswer {
  broker::ErrorCode error = broker::ErrorCode::kNone;  // kNetworkException: the request may still be executed
  int64_t offset = -1;
  Producer producer = {};
};
using OnTransactionAnswer = std::function<void(const TransactionAnswer&)>;

struct TransactionRequest {
  // The first two are FindCoordinator's key types.
  enum Route : int8_t { kGroup, kTransaction, kLeader };
  Route route = kTransaction;
  broker::TopicPartition key;  // of a coordinator, `topic` is the group or the transactional id
  std::function<void(Calls&, NodeNumber, OnTransactionAnswer)> send;
};

// `implicit` and `raises_epoch` select the versions of protocol 2.
TransactionRequest InitRequest(const std::string& id, Producer claimed, int32_t timeout_ms);
TransactionRequest AddPartitionRequest(const std::string& id, Producer producer,
                                       const broker::TopicPartition& partition);
TransactionRequest AddGroupRequest(const std::string& id, Producer producer, const std::string& group);
// `id` is empty for a batch outside transactions.
TransactionRequest BatchRequest(const std::string& id, const broker::TopicPartition& partition, std::string batch,
                                bool implicit);
TransactionRequest StageRequest(const Application& application, const Attempt& attempt, const std::string& group,
                                bool implicit);
TransactionRequest EndRequest(const std::string& id, Producer producer, bool commit, bool raises_epoch);
TransactionRequest OperatorAbortRequest(Producer producer, const broker::TopicPartition& partition);
// OffsetFetch with require_stable. No offset is answered as 0.
TransactionRequest PositionRequest(const Application& application);

// Whether real clients send the request again after this error.
bool IsRetriable(TransactionRequest::Route route, broker::ErrorCode error);

class TransactionClient : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;
  // One attempt, at the broker that was last known to be responsible. After a retriable error it looks that broker up
  // again before it calls `done`.
  void Send(const TransactionRequest& request, OnTransactionAnswer done);

 private:
  void LookUp(TransactionRequest::Route route, const std::string& key, Task then);

  std::map<std::pair<int8_t, std::string>, NodeNumber> coordinators_;
};

}  // namespace synod::sim
