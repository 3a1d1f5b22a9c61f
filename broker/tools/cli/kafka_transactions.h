// The brokers' transactions, for which librdkafka has no admin requests.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

struct KafkaTransaction {
  std::string id;
  std::string state;  // Kafka's name
  int32_t coordinator = -1;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t timeout_ms = 0;
  int64_t start_ms = -1;                   // -1: none has begun
  std::vector<TopicPartition> partitions;  // sorted

  bool open() const { return state == "Ongoing"; }
  // The outcome is stored, but some participant has not applied it.
  bool decided() const { return state.starts_with("Prepare"); }
};

struct TransactionList {
  std::vector<KafkaTransaction> transactions;  // by id
  std::vector<std::string> failures;           // one for each broker whose transactions are missing
};
TransactionList ListTransactions(BrokerConnections& brokers, bool unfinished_only);

// NotFound: there is no such id.
absl::StatusOr<KafkaTransaction> DescribeTransaction(BrokerConnections& brokers, const std::string& id);

// Where the transaction begins in each partition; -1 if it is not open there. A partition whose leader does not tell is
// missing.
Offsets FirstOffsetsOf(BrokerConnections& brokers, const KafkaTransaction& transaction);

// Aborts an open transaction and fences its producer. DeadlineExceeded: the outcome is unknown.
absl::Status AbortTransaction(BrokerConnections& brokers, const KafkaTransaction& transaction);

}  // namespace synod::cli
