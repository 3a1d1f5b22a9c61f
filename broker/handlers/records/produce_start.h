// Decides at which sequence an idempotent producer may begin in a partition that does not know it (B16).
//
// A first batch with a sequence above 0 has two explanations. An earlier batch of a pipelining producer failed and will
// be sent again: accepting this one would lose it (KAFKA-15591). Or the producer has expired, or the topic was deleted
// and created again under it: refusing it for good would be fatal to librdkafka. Producers retry from their oldest
// unacknowledged batch, so the batch is refused once with a retriable error, and accepted if it returns and no lower
// sequence came first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <tuple>

#include "broker/model/ids.h"
#include "broker/model/record_batch.h"
#include "broker/replication/partition.h"

namespace synod::broker::handlers {

// Loop thread only. Kept in memory: forgetting a producer costs it one more retry.
class ProducerStarts {
 public:
  // Whether `batch` may be offered to the log of `partition`, which this broker leads.
  bool Admit(const replication::Partition& partition, const BatchHeader& batch);
  // The log has accepted `batch` and checks its producer's sequences from here on.
  void Appended(const replication::Partition& partition, const BatchHeader& batch);

 private:
  static constexpr size_t kStartsMax = 65536;
  using Key = std::tuple<TopicId, int32_t, int64_t>;  // topic, partition, producer id
  struct Start {
    LeaderEpoch leader_epoch = kNoEpoch;
    int16_t producer_epoch = 0;
    int32_t sequence = 0;  // the lowest seen
  };

  std::map<Key, Start> starts_;
};

}  // namespace synod::broker::handlers
