// Tells which batches of a read_committed fetch belong to aborted transactions. Brokers send them like any others.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "broker/model/record_batch.h"

namespace synod::kafka {

class AbortedBatches {
 public:
  // From one partition of a Fetch response.
  static AbortedBatches Of(const auto& partition) {
    AbortedBatches batches;
    if (!partition.aborted_transactions) return batches;
    for (const auto& aborted : *partition.aborted_transactions)
      batches.ahead_.emplace(aborted.first_offset, aborted.producer_id);
    return batches;
  }

  // Whether a consumer skips the batch: it is aborted, or a marker. Call it for every batch, in order.
  bool Skips(const broker::BatchHeader& batch) {
    for (; !ahead_.empty() && ahead_.begin()->first <= batch.last_offset(); ahead_.erase(ahead_.begin()))
      producers_.insert(ahead_.begin()->second);
    if (batch.control()) producers_.erase(batch.producer_id);
    return batch.control() || (batch.transactional() && producers_.contains(batch.producer_id));
  }

 private:
  std::set<std::pair<int64_t, int64_t>> ahead_;  // first offset and producer id
  std::set<int64_t> producers_;                  // whose aborted transaction has begun and not ended
};

}  // namespace synod::kafka
