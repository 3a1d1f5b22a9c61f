// The brokers' transactions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/transactions.h"

namespace synod::cli {

using KafkaTransaction = kafka::Transaction;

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
