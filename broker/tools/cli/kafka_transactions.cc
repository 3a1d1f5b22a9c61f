#include "broker/tools/cli/kafka_transactions.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

// Aborted: a coordinator or leader is moving or busy.
absl::Status TransactionStatus(int32_t from, int16_t code) {
  using Error = broker::ErrorCode;
  const auto error = static_cast<Error>(code);
  const std::string text = absl::StrCat("broker ", from, " answered ", std::string(broker::ErrorCodeName(error)));
  switch (error) {
    case Error::kNone:
      return absl::OkStatus();
    case Error::kTransactionalIdNotFound:
      return absl::NotFoundError(text);
    case Error::kCoordinatorLoadInProgress:
    case Error::kCoordinatorNotAvailable:
    case Error::kNotCoordinator:
    case Error::kConcurrentTransactions:
    case Error::kNotLeaderOrFollower:
    case Error::kNotEnoughReplicas:
    case Error::kRequestTimedOut:
      return absl::AbortedError(text);
    case Error::kClusterAuthorizationFailed:
    case Error::kTransactionalIdAuthorizationFailed:
      return absl::PermissionDeniedError(text + "; check the ACLs of the cluster and the transactional ID");
    case Error::kInvalidProducerEpoch:
    case Error::kProducerFenced:
    case Error::kInvalidTxnState:
      return absl::FailedPreconditionError(text + ": the transaction has ended meanwhile; describe it again");
    case Error::kUnsupportedVersion:
      return absl::FailedPreconditionError(
          text + ": transactions are not enabled; upgrade all brokers, and check synod.features.hold.back");
    default:
      return absl::FailedPreconditionError(text);
  }
}

// Calls a function of transactions.h, with the arguments that follow the coordinator.
template <typename Request, typename... Arguments>
absl::StatusOr<std::vector<KafkaTransaction>> AskCoordinator(BrokerConnections& brokers, int32_t coordinator,
                                                             Request request, const Arguments&... arguments) {
  SYNOD_ASSIGN_OR_RETURN(kafka::Transactions found, brokers.Ask(coordinator, [&](kafka::KafkaConnection& connection) {
    return request(connection, coordinator, arguments...);
  }));
  SYNOD_RETURN_IF_ERROR(TransactionStatus(coordinator, found.error_code));
  return std::move(found.transactions);
}

absl::StatusOr<int32_t> FindTransactionCoordinator(BrokerConnections& brokers, const std::string& id) {
  absl::Status failure = absl::UnavailableError("no broker is online");
  for (const auto& asked : brokers.metadata().brokers) {
    const auto response = brokers.Ask(
        asked.first, [&](auto& to) { return kafka::FindCoordinator(to, kafka::CoordinatorType::kTransaction, id); });
    failure = response.ok() ? TransactionStatus(asked.first, response->error_code) : response.status();
    if (failure.ok()) return response->id;
    if (response.ok()) break;
  }
  return failure;
}

absl::Status SendAbort(BrokerConnections& brokers, const KafkaTransaction& transaction) {
  const int32_t id = kafka::BrokerForAbort(brokers.metadata(), transaction);
  const auto abort = [&](auto& to) { return kafka::AbortTransaction(to, brokers.metadata(), transaction); };
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome, brokers.Ask(id, abort));
  return TransactionStatus(id, outcome.error_code);
}

}  // namespace

TransactionList ListTransactions(BrokerConnections& brokers, bool unfinished_only) {
  TransactionList list;
  const auto online = brokers.metadata().brokers;  // a copy, because Retry reads them again
  for (const auto& asked : online) {
    const auto part = brokers.Retry(
        [&] { return AskCoordinator(brokers, asked.first, kafka::ListTransactions, unfinished_only, SIZE_MAX); });
    if (part.ok()) {
      list.transactions.insert(list.transactions.end(), part->begin(), part->end());
    } else {
      list.failures.emplace_back(part.status().message());
    }
  }
  std::sort(list.transactions.begin(), list.transactions.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  return list;
}

absl::StatusOr<KafkaTransaction> DescribeTransaction(BrokerConnections& brokers, const std::string& id) {
  return brokers.Retry([&]() -> absl::StatusOr<KafkaTransaction> {
    SYNOD_ASSIGN_OR_RETURN(const int32_t coordinator, FindTransactionCoordinator(brokers, id));
    SYNOD_ASSIGN_OR_RETURN(auto found,
                           AskCoordinator(brokers, coordinator, kafka::DescribeTransactions, std::vector{id}));
    if (found.empty())
      return absl::NotFoundError("transactional ID " + id + " does not exist; `synod transaction list` lists the IDs");
    return std::move(found[0]);
  });
}

Offsets FirstOffsetsOf(BrokerConnections& brokers, const KafkaTransaction& transaction) {
  Offsets offsets;
  for (const auto& [leader, partitions] : brokers.ByLeader(transaction.partitions)) {
    broker::protocol::DescribeProducersRequest request;
    for (const auto& [topic, index] : partitions) {
      if (request.topics.empty() || request.topics.back().name != topic) request.topics.push_back({topic, {}});
      request.topics.back().partition_indexes.push_back(index);
    }
    const auto response = brokers.Ask(leader, [&](auto& to) { return kafka::Call(to, request); });
    if (!response.ok()) continue;
    for (const auto& topic : response->topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code != 0) continue;
        int64_t& first = offsets[{topic.name, partition.partition_index}] = -1;
        for (const auto& producer : partition.active_producers) {
          if (producer.producer_id == transaction.producer_id) first = producer.current_txn_start_offset;
        }
      }
    }
  }
  return offsets;
}

absl::Status AbortTransaction(BrokerConnections& brokers, const KafkaTransaction& transaction) {
  const absl::Status status = SendAbort(brokers, transaction);
  if (absl::IsAborted(status) || absl::IsUnavailable(status)) return absl::DeadlineExceededError(status.message());
  SYNOD_RETURN_IF_ERROR(status);
  const auto after = DescribeTransaction(brokers, transaction.id);
  if (!after.ok()) return absl::DeadlineExceededError(after.status().message());
  if (after->aborted()) return absl::OkStatus();
  return absl::DeadlineExceededError(
      absl::StrCat("a producer is using ", transaction.id, ", whose state is now ", after->state));
}

}  // namespace synod::cli
