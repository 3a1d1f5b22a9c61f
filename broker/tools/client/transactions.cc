#include "broker/tools/client/transactions.h"

#include <algorithm>
#include <utility>

#include "broker/tools/client/call.h"

namespace synod::kafka {
namespace {

// Any participant with a leader will do, and the coordinator is known to respond. Null: none has a leader.
const broker::TopicPartition* PartitionForAbort(const Metadata& metadata, const Transaction& transaction) {
  const broker::TopicPartition* chosen = nullptr;
  for (const broker::TopicPartition& name : transaction.partitions) {
    const Partition* const partition = metadata.Find(name);
    if (partition == nullptr || partition->leader < 0) continue;
    if (partition->leader == transaction.coordinator) return &name;
    if (chosen == nullptr) chosen = &name;
  }
  return chosen;
}

}  // namespace

absl::StatusOr<Transactions> DescribeTransactions(KafkaConnection& connection, int32_t coordinator,
                                                  const std::vector<std::string>& ids) {
  constexpr size_t kIdsPerRequest = 500;
  Transactions all;
  broker::protocol::DescribeTransactionsRequest request;
  for (const std::string& id : ids) {
    request.transactional_ids.push_back(id);
    if (request.transactional_ids.size() < kIdsPerRequest && &id != &ids.back()) continue;
    SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, std::exchange(request, {})));
    for (const auto& found : response.transaction_states) {
      if (found.error_code == broker::Code(broker::ErrorCode::kTransactionalIdNotFound)) continue;
      all.error_code = found.error_code;
      if (all.error_code != 0) return all;
      std::vector<broker::TopicPartition> partitions;
      for (const auto& topic : found.topics) {
        for (const int32_t index : topic.partitions) partitions.push_back({topic.topic, index});
      }
      std::sort(partitions.begin(), partitions.end());
      all.transactions.push_back({found.transactional_id, found.transaction_state, coordinator, found.producer_id,
                                  found.producer_epoch, found.transaction_timeout_ms, found.transaction_start_time_ms,
                                  std::move(partitions)});
    }
  }
  return all;
}

absl::StatusOr<Transactions> ListTransactions(KafkaConnection& connection, int32_t coordinator, bool unfinished_only,
                                              size_t limit) {
  broker::protocol::ListTransactionsRequest request;
  if (unfinished_only) request.state_filters = {"Ongoing", "PrepareCommit", "PrepareAbort"};
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request, {.max_bytes = 64 << 20}));
  if (response.error_code != 0) return Transactions{{}, response.error_code};
  std::vector<std::string> ids;
  for (const auto& listed : response.transaction_states) {
    if (ids.size() < limit) ids.push_back(listed.transactional_id);
  }
  SYNOD_ASSIGN_OR_RETURN(Transactions all, DescribeTransactions(connection, coordinator, ids));
  all.truncated = response.transaction_states.size() > limit;
  if (unfinished_only) std::erase_if(all.transactions, [](const auto& one) { return !one.open() && !one.decided(); });
  return all;
}

int32_t BrokerForAbort(const Metadata& metadata, const Transaction& transaction) {
  const broker::TopicPartition* const partition = PartitionForAbort(metadata, transaction);
  return partition == nullptr ? transaction.coordinator : metadata.Find(*partition)->leader;
}

absl::StatusOr<Outcome> AbortTransaction(KafkaConnection& connection, const Metadata& metadata,
                                         const Transaction& transaction) {
  const broker::TopicPartition* const partition = PartitionForAbort(metadata, transaction);
  if (partition == nullptr) {
    // There is no leader to send a marker to. A new producer with the same id has the same effect.
    broker::protocol::InitProducerIdRequest request;
    request.transactional_id = transaction.id;
    request.transaction_timeout_ms = transaction.timeout_ms;
    SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
    return Outcome{response.error_code};
  }
  broker::protocol::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = transaction.producer_id;
  marker.producer_epoch = transaction.producer_epoch;
  marker.topics.push_back({partition->topic, {partition->partition}});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  if (response.markers.empty() || response.markers[0].topics.empty() ||
      response.markers[0].topics[0].partitions.empty())
    return absl::UnavailableError("the response is empty");
  return Outcome{response.markers[0].topics[0].partitions[0].error_code};
}

}  // namespace synod::kafka
