// Kafka's requests about the transactions of one coordinator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"
#include "broker/tools/client/metadata.h"

namespace synod::kafka {

struct Transaction {
  std::string id;
  std::string state;  // Kafka's name
  int32_t coordinator = -1;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t timeout_ms = 0;
  int64_t start_ms = -1;                           // -1: none has begun
  std::vector<broker::TopicPartition> partitions;  // sorted

  bool open() const { return state == "Ongoing"; }
  // The outcome is stored, but some participant has not applied it.
  bool decided() const { return state.starts_with("Prepare"); }
  bool aborted() const { return state.ends_with("Abort") || state == "Empty"; }
};

struct Transactions {
  std::vector<Transaction> transactions;
  int16_t error_code = 0;  // the broker's first refusal
  bool truncated = false;
};

// `coordinator` is the ID of the broker at the other end. Leaves out the IDs that do not exist.
absl::StatusOr<Transactions> DescribeTransactions(KafkaConnection& connection, int32_t coordinator,
                                                  const std::vector<std::string>& ids);
absl::StatusOr<Transactions> ListTransactions(KafkaConnection& connection, int32_t coordinator, bool unfinished_only,
                                              size_t limit);

// The broker that AbortTransaction must be sent to.
int32_t BrokerForAbort(const Metadata& metadata, const Transaction& transaction);
// Aborts an open transaction and fences its producer. A broker also reports success if the producer has committed in
// the meantime, so describe the transaction afterwards.
absl::StatusOr<Outcome> AbortTransaction(KafkaConnection& connection, const Metadata& metadata,
                                         const Transaction& transaction);

}  // namespace synod::kafka
