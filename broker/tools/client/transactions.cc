#include "broker/tools/client/transactions.h"

#include <algorithm>
#include <utility>

#include "broker/tools/client/call.h"

namespace synod::kafka {

absl::StatusOr<Transactions> DescribeTransactions(KafkaConnection& connection, int32_t coordinator,
                                                  const std::vector<std::string>& ids) {
  constexpr size_t kIdsPerRequest = 500;
  Transactions all;
  broker::protocol::DescribeTransactionsRequest request;
  for (const std::string& id : ids) {
    request.transactional_ids.push_back(id);
    if (request.transactional_ids.size() < kIdsPerRequest && &id != &ids.back()) continue;
    SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, std::exchange(request, {}), 0));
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
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request, 0));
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

}  // namespace synod::kafka
